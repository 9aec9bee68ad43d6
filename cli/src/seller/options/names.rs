//! The option `--if-names`, for commands that name seats, zones or legs.

use crate::base::value::non_zero;

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Names {
    /// Fail if the seats, zones or stops have changed since `trip show` printed this names id.
    #[arg(long, value_name = "ID", value_parser = parse_id)]
    if_names: Option<u64>,
}

impl Names {
    /// 0 if there is no check.
    pub(crate) fn id(self) -> u64 {
        self.if_names.unwrap_or(0)
    }
}

pub(crate) fn parse_id(text: &str) -> Result<u64, &'static str> {
    let is_id = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    let id = u64::from_str_radix(text, 16).ok().filter(|_| is_id).and_then(non_zero);
    id.ok_or("expected the 16 hex digits of the names id that `seatgrid trip show` prints")
}

/// `None` for 0, which is no id.
pub(crate) fn id_text(id: u64) -> Option<String> {
    non_zero(id).map(|id| format!("{id:016x}"))
}
