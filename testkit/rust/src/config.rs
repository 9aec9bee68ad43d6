//! Configuration files for clusters on loopback.

/// The `[cluster]` section. Each node has an id and its client, peer and admin ports.
pub fn cluster_section(
    name: &str,
    shards: u32,
    nodes: impl IntoIterator<Item = (u16, [u16; 3])>,
) -> String {
    let mut text = format!("[cluster]\nid = '{name}'\nshards = {shards}\n");
    for (id, ports) in nodes {
        text += &format!("[[cluster.nodes]]\nid = {id}\n");
        for (key, port) in ["client", "peer", "admin"].into_iter().zip(ports) {
            text += &format!("{key} = '127.0.0.1:{port}'\n");
        }
    }
    text
}
