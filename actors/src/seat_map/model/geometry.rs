//! How a layout is drawn. The seat map stores it with the layout and never reads it.

use std::sync::Arc;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::command::CommandBody;
use super::limits::MAX_GEOMETRY_BYTES;
use super::manage::{Manage, Update};
use super::open::Open;
use super::options::InvalidOption;

/// An encoded `seatgrid.v1.Geometry`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Geometry {
    bytes: Bytes,
    id: u64,
}

impl Geometry {
    /// Checks only the size.
    pub fn new(bytes: Bytes) -> Result<Self, InvalidOption> {
        if bytes.is_empty() || bytes.len() > MAX_GEOMETRY_BYTES {
            let size = bytes.len();
            let reason = format!("must have 1 to {MAX_GEOMETRY_BYTES} bytes, but has {size}");
            return Err(InvalidOption { field: "geometry", reason });
        }
        Ok(Self { id: xxh3_64(&bytes).max(1), bytes })
    }

    /// The encoded message.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// A hash of the bytes. It is never 0.
    pub fn id(&self) -> u64 {
        self.id
    }
}

/// The definition without its layout's geometry.
pub(crate) fn without_geometry(open: &Arc<Open>) -> Arc<Open> {
    if open.layout.geometry().is_none() {
        return Arc::clone(open);
    }
    let layout = Arc::new((*open.layout).clone().with_geometry(None));
    Arc::new(Open { layout, ..(**open).clone() })
}

impl CommandBody {
    /// Removes the geometry from the command's layout. Returns whether there was one.
    pub(crate) fn remove_geometry(&mut self) -> bool {
        let open = match self {
            Self::Open(open) => open,
            Self::Manage(manage) => match &mut **manage {
                Manage::Open(open, _) | Manage::OpenDetailed(open, ..) => open,
                Manage::Update(update) => return update.remove_geometry(),
                _ => return false,
            },
            _ => return false,
        };
        let had_geometry = open.layout.geometry().is_some();
        *open = without_geometry(open);
        had_geometry
    }
}

impl Update {
    /// Returns whether its layout had geometry.
    pub(crate) fn remove_geometry(&mut self) -> bool {
        let Some(layout) = self.layout.take_if(|one| one.geometry().is_some()) else {
            return false;
        };
        self.layout = Some(Arc::new(Arc::unwrap_or_clone(layout).with_geometry(None)));
        true
    }
}
