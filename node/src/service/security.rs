//! `Security`: tokens, revoked certificates, tenants and the audit log.

use proto::pb::security_server::{Security, SecurityServer};
use proto::pb::{self, Problem};
use tonic::{Request, Response, Status};

use super::forward::{CallKind, Forwarder};
use super::local::respond;
use crate::security::{AuditNote, audit_entries, scope};
use crate::state::NodeState;

type Reply<T> = Result<Response<T>, Status>;

/// Serves `seatgrid.v1.Security`.
pub(crate) struct SecurityService {
    node: NodeState,
    forwarder: Forwarder,
}

pub(crate) fn server(node: NodeState) -> SecurityServer<SecurityService> {
    SecurityServer::new(SecurityService { forwarder: Forwarder::new(node.clone()), node })
}

#[tonic::async_trait]
impl Security for SecurityService {
    async fn create_token(
        &self,
        request: Request<pb::CreateTokenRequest>,
    ) -> Reply<pb::CreateTokenResponse> {
        let mut response = respond(self.node.access.create_token(request.into_inner()).await)?;
        let id = response.get_ref().token.as_ref().map(|token| token.id.clone());
        response.extensions_mut().insert(AuditNote(id.unwrap_or_default()));
        Ok(response)
    }

    async fn list_tokens(
        &self,
        _: Request<pb::ListTokensRequest>,
    ) -> Reply<pb::ListTokensResponse> {
        Ok(Response::new(pb::ListTokensResponse { tokens: self.node.access.tokens() }))
    }

    async fn revoke_token(
        &self,
        request: Request<pb::RevokeTokenRequest>,
    ) -> Reply<pb::RevokeTokenResponse> {
        let token = self.node.access.revoke_token(&request.into_inner().id).await;
        respond(token.map(|token| pb::RevokeTokenResponse { token: Some(token) }))
    }

    async fn revoke_certificate(
        &self,
        request: Request<pb::RevokeCertificateRequest>,
    ) -> Reply<pb::RevokeCertificateResponse> {
        let record = request.into_inner().certificate.unwrap_or_default();
        let record = self.node.access.revoke_certificate(record).await;
        respond(record.map(|record| pb::RevokeCertificateResponse { certificate: Some(record) }))
    }

    async fn list_revoked_certificates(
        &self,
        _: Request<pb::ListRevokedCertificatesRequest>,
    ) -> Reply<pb::ListRevokedCertificatesResponse> {
        let certificates = self.node.access.revoked_certificates();
        Ok(Response::new(pb::ListRevokedCertificatesResponse { certificates }))
    }

    async fn create_tenant(
        &self,
        request: Request<pb::CreateTenantRequest>,
    ) -> Reply<pb::CreateTenantResponse> {
        let tenant = request.into_inner().tenant.unwrap_or_default();
        let created = self.node.access.create_tenant(&tenant).await;
        respond(created.map(|()| pb::CreateTenantResponse { tenant: Some(tenant) }))
    }

    async fn update_tenant(
        &self,
        request: Request<pb::UpdateTenantRequest>,
    ) -> Reply<pb::UpdateTenantResponse> {
        let tenant = self.node.access.update_tenant(request.into_inner()).await;
        respond(tenant.map(|tenant| pb::UpdateTenantResponse { tenant: Some(tenant) }))
    }

    async fn delete_tenant(
        &self,
        request: Request<pb::DeleteTenantRequest>,
    ) -> Reply<pb::DeleteTenantResponse> {
        let revoked = self.node.access.delete_tenant(&request.into_inner().name).await;
        respond(revoked.map(|revoked_tokens| pb::DeleteTenantResponse { revoked_tokens }))
    }

    async fn list_tenants(
        &self,
        _: Request<pb::ListTenantsRequest>,
    ) -> Reply<pb::ListTenantsResponse> {
        Ok(Response::new(pb::ListTenantsResponse { tenants: self.node.access.tenants() }))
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
        let entries = audit_entries(&self.node.metadata.state(), request.get_ref().log());
        Ok(Response::new(pb::ListAuditLogResponse { entries }))
    }
}
