//! `Security`: tokens, revoked certificates, tenants and the audit log.

use std::sync::Arc;
use std::time::Duration;

use proto::pb::security_server::{Security, SecurityServer};
use proto::pb::{self, Code, Problem};
use tokio::time::timeout;
use tonic::{Request, Response, Status};
use tracing::warn;

use super::backend::Backend;
use super::feed::FeedService;
use super::forward::{CallKind, Forwarder};
use super::local::respond;
use super::tenant_groups::Shards;
use crate::metadata::Metadata;
use crate::security::{Access, AuditNote, NameUse, audit_entries, kept_audit_entries, scope};

type Reply<T> = Result<Response<T>, Status>;

/// How long the deletion of a tenant waits for that of its consumer groups.
const GROUPS_WAIT: Duration = Duration::from_secs(1);

/// Serves `seatgrid.v1.Security`.
pub(crate) struct SecurityService {
    access: Arc<Access>,
    metadata: Metadata,
    forwarder: Forwarder,
    feed: FeedService,
}

pub(crate) fn server(
    node: Backend,
    access: Arc<Access>,
    metadata: Metadata,
) -> SecurityServer<SecurityService> {
    let feed = FeedService::new(node.clone());
    SecurityServer::new(SecurityService { access, metadata, forwarder: Forwarder::new(node), feed })
}

impl SecurityService {
    /// A tenant inherits no consumer group, even if a shard was down when its name was freed.
    async fn create(&self, tenant: &pb::Tenant) -> Result<(), Problem> {
        let shards = match self.access.prepare_tenant(tenant).await? {
            NameUse::Present => return self.access.create_tenant(tenant).await,
            NameUse::Deleted => Shards::All,
            // The name is probably new, and a new tenant must not depend on every shard.
            NameUse::Unknown => Shards::Responding,
        };
        self.feed.delete_groups_of(&tenant.name, &self.access, shards).await.map_err(|why| {
            let cause = why.sentence();
            let message = format!("cannot delete the groups of the earlier tenant: {cause}");
            Problem::new(Code::Unavailable, message)
        })?;
        self.access.create_tenant(tenant).await
    }

    /// Ending a tenant's access must not depend on every shard, so its groups go second.
    async fn delete(&self, tenant: String) -> Result<u32, Problem> {
        let revoked_tokens = self.access.delete_tenant(&tenant).await?;
        let feed = self.feed.clone();
        let access = Arc::clone(&self.access);
        let deletion = tokio::spawn(async move {
            if let Err(why) = feed.delete_groups_of(&tenant, &access, Shards::All).await {
                let why = why.sentence();
                warn!(tenant, %why, "consumer groups of a deleted tenant remain");
            }
        });
        drop(timeout(GROUPS_WAIT, deletion).await);
        Ok(revoked_tokens)
    }
}

#[tonic::async_trait]
impl Security for SecurityService {
    async fn create_token(
        &self,
        request: Request<pb::CreateTokenRequest>,
    ) -> Reply<pb::CreateTokenResponse> {
        let mut response = respond(self.access.create_token(request.into_inner()).await)?;
        let id = response.get_ref().token.as_ref().map(|token| token.id.clone());
        response.extensions_mut().insert(AuditNote(id.unwrap_or_default()));
        Ok(response)
    }

    async fn list_tokens(
        &self,
        _: Request<pb::ListTokensRequest>,
    ) -> Reply<pb::ListTokensResponse> {
        Ok(Response::new(pb::ListTokensResponse { tokens: self.access.tokens() }))
    }

    async fn revoke_token(
        &self,
        request: Request<pb::RevokeTokenRequest>,
    ) -> Reply<pb::RevokeTokenResponse> {
        let token = self.access.revoke_token(&request.into_inner().id).await;
        respond(token.map(|token| pb::RevokeTokenResponse { token: Some(token) }))
    }

    async fn revoke_certificate(
        &self,
        request: Request<pb::RevokeCertificateRequest>,
    ) -> Reply<pb::RevokeCertificateResponse> {
        let record = request.into_inner().certificate.unwrap_or_default();
        let record = self.access.revoke_certificate(record).await;
        respond(record.map(|record| pb::RevokeCertificateResponse { certificate: Some(record) }))
    }

    async fn list_revoked_certificates(
        &self,
        _: Request<pb::ListRevokedCertificatesRequest>,
    ) -> Reply<pb::ListRevokedCertificatesResponse> {
        let certificates = self.access.revoked_certificates();
        Ok(Response::new(pb::ListRevokedCertificatesResponse { certificates }))
    }

    async fn create_tenant(
        &self,
        request: Request<pb::CreateTenantRequest>,
    ) -> Reply<pb::CreateTenantResponse> {
        let tenant = request.into_inner().tenant.unwrap_or_default();
        let created = self.create(&tenant).await;
        respond(created.map(|()| pb::CreateTenantResponse { tenant: Some(tenant) }))
    }

    async fn update_tenant(
        &self,
        request: Request<pb::UpdateTenantRequest>,
    ) -> Reply<pb::UpdateTenantResponse> {
        let tenant = self.access.update_tenant(request.into_inner()).await;
        respond(tenant.map(|tenant| pb::UpdateTenantResponse { tenant: Some(tenant) }))
    }

    async fn delete_tenant(
        &self,
        request: Request<pb::DeleteTenantRequest>,
    ) -> Reply<pb::DeleteTenantResponse> {
        let revoked = self.delete(request.into_inner().name).await;
        respond(revoked.map(|revoked_tokens| pb::DeleteTenantResponse { revoked_tokens }))
    }

    async fn list_tenants(
        &self,
        _: Request<pb::ListTenantsRequest>,
    ) -> Reply<pb::ListTenantsResponse> {
        Ok(Response::new(pb::ListTenantsResponse { tenants: self.access.tenants() }))
    }

    async fn get_usage(
        &self,
        mut request: Request<pb::GetUsageRequest>,
    ) -> Reply<pb::GetUsageResponse> {
        scope::narrow(&mut request.get_mut().prefix).map_err(Problem::into_status)?;
        let call = self.forwarder.shard_call(CallKind::Read, request.get_ref().shard, &request)?;
        respond(self.forwarder.usage(call, request.into_inner()).await)
    }

    async fn list_audit_log(
        &self,
        request: Request<pb::ListAuditLogRequest>,
    ) -> Reply<pb::ListAuditLogResponse> {
        let state = self.metadata.state();
        let log = request.get_ref().log();
        let entries = audit_entries(&state, log);
        let kept_entries = kept_audit_entries(&state, log);
        Ok(Response::new(pb::ListAuditLogResponse { entries, kept_entries }))
    }
}
