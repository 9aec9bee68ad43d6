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
        let Self { dir, nodes, trips, shop, env_file, endpoints: _ } = self;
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
        lines.extend(env_file.iter().map(|file| format!("  source {file}")));
        let commands = if trips.is_empty() { "  seatgrid trip --help" } else { SAMPLE_COMMANDS };
        lines.push(format!("{commands}\n\nCtrl-C stops the nodes and keeps the data."));
        lines.join("\n")
    }
}
