//! What `seatgrid dev` prints once it is ready.

use serde::Serialize;

use crate::base::output::Show;

const SAMPLE_COMMANDS: &str = "  seatgrid trip show coach-101
  seatgrid hold coach-101 7A 7B --buyer alice";

#[derive(Serialize)]
pub(super) struct Banner {
    pub(super) endpoints: Vec<String>,
    pub(super) dir: String,
    pub(super) nodes: Vec<NodeInfo>,
    pub(super) trips: Vec<String>,
    pub(super) shop: Option<ShopInfo>,
    /// The script that sets the credentials for a secure cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) env_file: Option<String>,
}

#[derive(Serialize)]
pub(super) struct NodeInfo {
    pub(super) node: u16,
    pub(super) endpoint: String,
    pub(super) metrics: String,
    pub(super) log: String,
}

#[derive(Serialize)]
pub(super) struct ShopInfo {
    pub(super) url: String,
    #[serde(skip)]
    pub(super) provider: String,
    /// `None` in a gateway build.
    pub(super) mail_dir: Option<String>,
    pub(super) admin_email: &'static str,
    /// `None` if the credentials file was deleted.
    pub(super) admin_password: Option<String>,
    pub(super) api_key: String,
    pub(super) credentials_file: String,
}

impl Show for Banner {
    fn text(&self) -> String {
        let Self { dir, nodes, trips, shop, env_file, endpoints } = self;
        let size = match nodes.len() {
            1 => "1 node".to_owned(),
            count => format!("{count} nodes"),
        };
        let mut lines = vec![format!("A cluster of {size} is up. Its data is in {dir}.\n")];
        for NodeInfo { node, endpoint, metrics, log } in nodes {
            lines.push(format!("  node {node}  {endpoint}  metrics {metrics}  {log}"));
        }
        if !trips.is_empty() {
            lines.push(format!("\n  trips    {}", trips.join("  ")));
        }
        if let Some(shop) = shop {
            let password = shop.admin_password.as_deref().unwrap_or("unchanged");
            let ShopInfo { url, provider, .. } = shop;
            lines.extend([
                match &shop.mail_dir {
                    Some(dir) => {
                        format!("\n  shop     {url}  ({provider} payments; e-mails in {dir})")
                    }
                    None if trips.is_empty() => String::new(),
                    None => format!("\n  picker   {url}"),
                },
                format!("  API      {url}/swagger"),
                format!("  admin    {}  password {password}", shop.admin_email),
                format!("  API key  {}", shop.api_key),
                format!("           saved in {}", shop.credentials_file),
            ]);
        }
        lines.push("\nTry it in another terminal:\n".to_owned());
        // Also on the default ports, because that terminal may be set up for another cluster.
        lines.push(match env_file {
            Some(file) => format!("  source {}", shell_word(file)),
            None => format!("  export SEATGRID_ENDPOINTS={}", endpoints.join(",")),
        });
        let commands = if trips.is_empty() { "  seatgrid trip --help" } else { SAMPLE_COMMANDS };
        lines.push(format!("{commands}\n\nCtrl-C stops the nodes and keeps the data."));
        lines.join("\n")
    }
}

/// Quotes a path if a shell would split or expand it.
fn shell_word(path: &str) -> String {
    let is_plain = path.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
    if is_plain { path.to_owned() } else { format!("'{}'", path.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_quoted_only_if_a_shell_needs_it() {
        assert_eq!(shell_word("seatgrid-data/client.env"), "seatgrid-data/client.env");
        assert_eq!(shell_word("Ann's data/client.env"), r"'Ann'\''s data/client.env'");
    }
}
