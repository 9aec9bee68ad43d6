//! What a program that imports timetables keeps in the cluster, or must know about it.

use proto::methods::Method;
use proto::pb;
use proto::pb::cluster_client::ClusterClient;

use crate::client::Client;
use crate::error::Error;

impl Client {
    /// What the ids of this client's trips must begin with. Empty unless it belongs to a tenant.
    pub async fn tenant_prefix(&self) -> Result<String, Error> {
        Ok(self.topology().await?.tenant_prefix)
    }

    /// What [`Client::set_import_settings`] has stored under the name. Empty if it has not.
    pub async fn import_settings(&self, name: &str) -> Result<Vec<u8>, Error> {
        let request = pb::GetImportSettingsRequest { name: name.to_owned() };
        let send = |channel, request| async move {
            ClusterClient::new(channel).get_import_settings(request).await
        };
        Ok(self.metadata_rpc(Method::GetImportSettings, request, send).await?.settings.into())
    }

    /// Stores up to 64 KiB for this client's tenant. Empty settings delete the stored ones.
    pub async fn set_import_settings(&self, name: &str, settings: Vec<u8>) -> Result<(), Error> {
        let request =
            pb::SetImportSettingsRequest { name: name.to_owned(), settings: settings.into() };
        let send = |channel, request| async move {
            ClusterClient::new(channel).set_import_settings(request).await
        };
        self.metadata_rpc(Method::SetImportSettings, request, send).await.map(drop)
    }
}
