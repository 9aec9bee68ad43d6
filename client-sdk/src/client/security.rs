//! Tokens, revoked certificates, tenants and the audit log.

use futures::future::try_join_all;
use proto::ids::ShardId;
use proto::methods::Method;
use proto::pb;
use proto::pb::security_client::SecurityClient;

use crate::client::Client;
use crate::error::Error;
use crate::retry::call::Call;

/// Calls a method that any node answers.
macro_rules! call {
    ($client:expr, $rpc:ident, $method:ident, $request:expr) => {
        $client.metadata_rpc(Method::$rpc, $request, |channel, request| async move {
            SecurityClient::new(channel).$method(request).await
        })
    };
}

fn required<T>(field: Option<T>) -> Result<T, Error> {
    field.ok_or_else(|| Error::protocol("the response is empty"))
}

impl Client {
    /// Creates a bearer token and returns it with its secret. After [`Error::Unknown`], there may
    /// be a token whose secret is unknown.
    pub async fn create_token(
        &self,
        request: pb::CreateTokenRequest,
    ) -> Result<(pb::Token, String), Error> {
        let created = call!(self, CreateToken, create_token, request).await?;
        Ok((required(created.token)?, created.secret))
    }

    /// Lists the tokens, including expired and revoked ones.
    pub async fn tokens(&self) -> Result<Vec<pb::Token>, Error> {
        Ok(call!(self, ListTokens, list_tokens, pb::ListTokensRequest {}).await?.tokens)
    }

    /// Revokes a token and ends its streams.
    pub async fn revoke_token(&self, id: &str) -> Result<pb::Token, Error> {
        let request = pb::RevokeTokenRequest { id: id.to_owned() };
        required(call!(self, RevokeToken, revoke_token, request).await?.token)
    }

    /// Revokes a client certificate and ends its streams.
    pub async fn revoke_certificate(
        &self,
        certificate: pb::RevokedCertificate,
    ) -> Result<pb::RevokedCertificate, Error> {
        let request = pb::RevokeCertificateRequest { certificate: Some(certificate) };
        required(call!(self, RevokeCertificate, revoke_certificate, request).await?.certificate)
    }

    /// Lists the revoked certificates.
    pub async fn revoked_certificates(&self) -> Result<Vec<pb::RevokedCertificate>, Error> {
        let request = pb::ListRevokedCertificatesRequest {};
        Ok(call!(self, ListRevokedCertificates, list_revoked_certificates, request)
            .await?
            .certificates)
    }

    /// Creates a tenant, unless an equal one exists.
    pub async fn create_tenant(&self, tenant: pb::Tenant) -> Result<pb::Tenant, Error> {
        let request = pb::CreateTenantRequest { tenant: Some(tenant) };
        required(call!(self, CreateTenant, create_tenant, request).await?.tenant)
    }

    /// Changes a tenant's limits.
    pub async fn update_tenant(
        &self,
        request: pb::UpdateTenantRequest,
    ) -> Result<pb::Tenant, Error> {
        required(call!(self, UpdateTenant, update_tenant, request).await?.tenant)
    }

    /// Deletes a tenant with its credentials and consumer groups, but not its trips. Returns the
    /// number of tokens that this revoked.
    pub async fn delete_tenant(&self, name: &str) -> Result<u32, Error> {
        let request = pb::DeleteTenantRequest { name: name.to_owned() };
        Ok(call!(self, DeleteTenant, delete_tenant, request).await?.revoked_tokens)
    }

    /// Lists the tenants.
    pub async fn tenants(&self) -> Result<Vec<pb::Tenant>, Error> {
        Ok(call!(self, ListTenants, list_tenants, pb::ListTenantsRequest {}).await?.tenants)
    }

    /// Like [`Self::tokens`], from the copy by which the node at `endpoint` checks calls.
    pub async fn node_tokens(&self, endpoint: &str) -> Result<Vec<pb::Token>, Error> {
        let node = self.node(endpoint)?;
        let mut security = SecurityClient::new(node.channel());
        Ok(self.call_node(&node, security.list_tokens(pb::ListTokensRequest {})).await?.tokens)
    }

    /// Like [`Self::revoked_certificates`], from the copy of the node at `endpoint`.
    pub async fn node_revoked_certificates(
        &self,
        endpoint: &str,
    ) -> Result<Vec<pb::RevokedCertificate>, Error> {
        let node = self.node(endpoint)?;
        let mut security = SecurityClient::new(node.channel());
        let call = security.list_revoked_certificates(pb::ListRevokedCertificatesRequest {});
        Ok(self.call_node(&node, call).await?.certificates)
    }

    /// Like [`Self::tenants`], from the copy of the node at `endpoint`.
    pub async fn node_tenants(&self, endpoint: &str) -> Result<Vec<pb::Tenant>, Error> {
        let node = self.node(endpoint)?;
        let mut security = SecurityClient::new(node.channel());
        Ok(self.call_node(&node, security.list_tenants(pb::ListTenantsRequest {})).await?.tenants)
    }

    /// Sums what a trip id prefix uses over all shards.
    pub async fn usage(&self, prefix: &str) -> Result<pb::GetUsageResponse, Error> {
        let of_shard = |shard| {
            let request = pb::GetUsageRequest { shard, prefix: prefix.to_owned() };
            let send = |channel, request| async move {
                SecurityClient::new(channel).get_usage(request).await
            };
            let call = Call::to(Method::GetUsage, ShardId::new(shard));
            self.shared.rpc(call.slow(self.options().deadline), request, send)
        };
        let all = try_join_all((0..self.shard_count()).map(of_shard)).await?;
        Ok(pb::GetUsageResponse {
            trips: all.iter().map(|usage| usage.trips).sum(),
            idempotency_records: all.iter().map(|usage| usage.idempotency_records).sum(),
            reserved_trips: all.iter().map(|usage| usage.reserved_trips).sum(),
        })
    }

    /// Like [`Self::audit_log`] from any node, preceded by the older entries that the log keeps for
    /// each tenant. Those have gaps, so the result is not one hash chain.
    pub async fn audit_history(&self, log: pb::AuditLog) -> Result<Vec<pb::AuditLogEntry>, Error> {
        let listed = self.list_audit_log(log, None).await?;
        Ok([listed.kept_entries, listed.entries].concat())
    }

    /// Reads an audit log, oldest entry first, from the node at `endpoint` or from any node.
    pub async fn audit_log(
        &self,
        log: pb::AuditLog,
        endpoint: Option<&str>,
    ) -> Result<Vec<pb::AuditLogEntry>, Error> {
        Ok(self.list_audit_log(log, endpoint).await?.entries)
    }

    /// Like [`Self::audit_log`], with the older entries that the log keeps in a list of their own.
    pub async fn list_audit_log(
        &self,
        log: pb::AuditLog,
        endpoint: Option<&str>,
    ) -> Result<pb::ListAuditLogResponse, Error> {
        let request = pb::ListAuditLogRequest { log: log.into() };
        let Some(endpoint) = endpoint else {
            return call!(self, ListAuditLog, list_audit_log, request).await;
        };
        let node = self.node(endpoint)?;
        let mut security = SecurityClient::new(node.channel());
        self.call_node(&node, security.list_audit_log(request)).await
    }
}
