//! Uses the exports of each release, so that a breaking change fails to compile. Nothing here runs.

#![allow(dead_code)]

use std::net::SocketAddr;
use std::path::PathBuf;

use client_sdk::Client;
use client_sdk::ids::TripId;
use seatgrid_edge::check_in::{Credential, Offline, Online, Ticket, Verdict};
use seatgrid_edge::*;

type Result<T> = std::result::Result<T, Error>;

fn spawn(config: Config, client: Client) -> impl Future<Output = anyhow::Result<()>> + Send {
    let listener = Server::bind(config.listen);
    async move {
        let server = Server::new(config, client, listener?).await?;
        let _: (String, Operator) = (server.url(), server.operator());
        server.run(async {}).await;
        Ok(())
    }
}

fn settings(error: Error) -> Result<(u32, String, u16)> {
    let config: config::Config = Config::parse("", std::env::vars())?;
    let _: (SocketAddr, Vec<String>) = (config.listen, config.endpoints);
    let ClusterAccess { ca_file, cert_file, key_file, token_file, .. }: config::ClusterAccess =
        config.cluster;
    let _: [Option<PathBuf>; 4] = [ca_file, cert_file, key_file, token_file];
    let _: Option<s3::LocationError> = s3::locate("bucket", Default::default()).err();
    Ok((money::parse("1", "EUR")?, money::format(1_i64, "EUR")?, error.status()))
}

async fn accounts(config: &Config) -> Result<Option<User>> {
    Database::ensure_exists(config)?;
    let database = Database::open(config).await?;
    let [password, _] = [Password::Plain(String::new()), Password::Hashed(String::new())];
    let user = database.create_user("", "", password, Role::User).await?;
    let _: ([String; 2], [Option<String>; 2]) =
        ([user.id, user.full_name], [user.email, user.phone]);
    let key: NewApiKey = database.create_api_key("", Scope::Read).await?;
    let _: [String; 3] = [key.id, key.name, key.key];
    let _ = ([user.role, Role::Organizer, Role::Admin], [key.scope, Scope::Book, Scope::Manage]);
    database.find_user("").await
}

async fn jobs(database: Database) -> Result<u64> {
    use JobKind::*;
    let job: Job = database.jobs(Some(JobState::Dead), 1_u32).await?.remove(0);
    let _ = [job.kind, SyncPayment, ExpireReview, ConfirmBooking, ReleaseSeats, RefundPayment];
    let _ = [EndBooking, SendEmail, SendSms, RenderTicket, EraseUser];
    let _: (String, u32, Time, bool) =
        (job.subject, job.attempts, job.run_at, job.state == JobState::Pending);
    let _: [Option<String>; 2] = [job.template, job.last_error];
    database.retry_jobs(Some(&job.id)).await
}

async fn operate(config: Config, client: Client, trip: &TripId, owner: &User) -> Result<Database> {
    let operator = Operator::connect(config, client).await?;
    let offer = Offer::new("EUR", vec![Price::new(Some(""), 1_u32, 1_u32)], false)?;
    operator.ensure_event(owner, "", "", "").await?;
    let _: bool = operator.publish(trip, &offer.close_at_departure(true), Some("")).await?;
    let _: Reconciliation = operator.reconcile().await?;
    let report = operator.reconcile_after_restore(false).await?;
    let _: (u64, [Vec<String>; 2]) = (report.checked, [report.repaired, report.unresolved]);
    Ok(operator.database())
}

async fn admit(email: String, password: String, key: String) -> Result<Option<Ticket>> {
    let [staff, _] = [Credential::Staff { email, password, org: None }, Credential::ApiKey(key)];
    let _: Verdict = Offline::new("")?.check("", Some(""));
    let verdict = Online::new("", staff, Some(b""))?.check("", Some("")).await?;
    let _: ([bool; 2], Option<Time>) =
        ([verdict.admitted, verdict.outdated], verdict.checked_in_at);
    let _: [Option<String>; 3] = [verdict.code, verdict.message, verdict.holder];
    Ok(verdict.ticket)
}

fn read(it: Ticket) -> u32 {
    let _: [String; 5] = [it.id, it.booking_id, it.trip_id, it.origin, it.destination];
    let _: [Option<String>; 3] = [it.seat, it.zone, it.passenger];
    let _: [Option<Time>; 2] = [it.departs_at, it.expires_at];
    it.admits
}

/// Added in 0.2.0, like the items below.
async fn payment_issues(operator: Operator) -> Result<PaymentIssue> {
    use IssueKind::*;
    let it: PaymentIssue = operator.database().payment_issues(1_u32).await?.remove(0);
    let _: [String; 4] = [it.tenant_id, it.transaction_id, it.currency, it.detail];
    let _: (i64, Time, Option<Time>) = (it.amount, it.created_at, it.closed_at);
    let _ = [RefundFailed, RefundNotSent, RefundPending, GoodwillFailed, Dispute];
    let _ = [PartialChargeback, Overpaid, UnreadablePayment, UnknownPayment];
    let _ = [Resolution::Refund, Resolution::Paid, Resolution::Withhold, Resolution::Dismiss];
    let report = operator.preview_unknown_refunds().await?;
    let _: [Vec<String>; 3] = [report.refunded, report.would_refund, report.notes];
    operator.resolve_payment_issue(&it.id, it.kind.resolutions()[0], Some("")).await
}

fn fields_and_job_kinds(access: ClusterAccess, ticket: Ticket) -> Option<String> {
    use JobKind::*;
    let _ = [ApplySchedule, CheckWaitlist, FollowBooking, FollowShow, PlaceReservations];
    let _ = [Redeliver, ReissueTickets, RunImport, WatchPayment];
    let _: [Option<PathBuf>; 2] = [access.ops_cert_file, access.ops_token_file];
    ticket.seat_label
}

fn time_zone(offer: Offer) -> Result<Offer> {
    offer.time_zone("")
}

/// Added in 0.3.0.
fn drills_and_the_ledger(config: Config) -> (bool, IssueKind) {
    (config.drill, IssueKind::Unbalanced)
}

/// Added in 0.4.0.
fn issues_after_a_database_restore() -> ([IssueKind; 3], Resolution) {
    use IssueKind::*;
    ([UnknownBooking, LostAction, RefundedBooking], Resolution::Release)
}
