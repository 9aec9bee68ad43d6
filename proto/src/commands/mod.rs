//! The command table: one row per command on a trip, shared by the node, the actors and the SDK.
//!
//! A row has the command's name, its label in metrics and traces, its [`Access`], its first cluster
//! version and its [`Retry`] rule. These parts are optional:
//!
//! - `in Service`: the service that has an RPC of this name.
//! - `pipeline(id, target)`: a pipeline carries it. `id` is the field with its idempotency key, and
//!   `target` the field with the existing hold or block that it acts on.
//! - `receipt(…)`: a `Management` RPC that returns only a receipt. The node's handler and the SDK's
//!   method are generated.
//!
//! Add rows at the end: fault rules accept the labels up to `Batch`.

mod generate;

generate::commands! {
    OpenTrip      "open"           Manage   1 Replay in Inventory pipeline(command_id);
    Hold          "hold"           Book     1 Replay in Inventory pipeline(hold_id);
    HoldBest      "hold_best"      Book     1 Replay in Inventory pipeline(hold_id);
    HoldQuantity  "hold_quantity"  Book     1 Replay in Inventory pipeline(hold_id);
    Extend        "extend"         Book     1 Replay in Inventory pipeline(command_id, hold_id);
    BeginPayment  "begin_payment"  Book     1 Replay in Inventory pipeline(command_id, hold_id);
    Confirm       "confirm"        Book     1 Replay in Inventory pipeline(command_id, hold_id);
    Release       "release"        Book     1 Replay in Inventory pipeline(command_id, hold_id);
    Cancel        "cancel"         Book     1 Replay in Inventory pipeline(command_id, hold_id);
    Swap          "swap"           Book     1 Replay in Inventory pipeline(command_id, hold_id);
    Block         "block"          Manage   1 Replay in Inventory pipeline(command_id);
    Unblock       "unblock"        Manage   1 Replay in Inventory pipeline(command_id, block_id);
    Freeze        "freeze"         Manage   1 Replay;
    Thaw          "thaw"           Manage   1 Replay;
    CloseSales    "close_sales"    Manage   1 Replay;
    Batch         "batch"          PerPart  1 Replay in Inventory pipeline(command_id);
    // Logged and counted as `Freeze`, `Thaw` or `CloseSales`.
    SetSale       "set_sale"       Manage   1 Replay in Inventory pipeline(command_id);
    // A read that a pipeline carries. It is never logged.
    GetHold       "get_hold"       Read     1 Rerun  in Inventory pipeline(hold_id);
    Expire        "expire"         Internal 1 Never;
    ExpireNow     "expire_now"     Chaos    1 Replay in Faults;
    Forget        "forget"         Internal 1 Never;
    UpdateTrip    "update_trip"    Manage   3 Replay in Management;
    CancelTrip    "cancel_trip"    Manage   3 Replay in Management;
    DeleteTrip    "delete_trip"    Manage   3 Replay in Management receipt(
        /// Deletes or archives a trip.
        delete_trip(DeleteTripRequest) -> DeleteTripResponse
    );
    ArchiveIfDue  "delete_trip"    Manage   3 Never;
    SetChannel    "set_channel"    Manage   3 Replay in Management receipt(
        /// Creates, replaces or removes a sales channel.
        set_channel(SetChannelRequest) -> SetChannelResponse
    );
    Transfer      "transfer"       Book     3 Replay in Management;
    JoinWaitlist  "join_waitlist"  Book     3 Replay in Waitlist;
    LeaveWaitlist "leave_waitlist" Book     3 Replay in Waitlist;
    SetClass      "set_class"      Manage   4 Replay in Management;
    SetClasses    "set_class"      Manage   5 Replay in Management receipt(
        /// Changes several fare classes, all or none.
        set_classes(SetClassesRequest) -> SetClassesResponse
    );
    BundleStep    "bundle_step"    Manage   4 Rerun;
    RestoreTrip   "restore_trip"   Operate  6 Rerun  in TripRestore;
}

/// The permission that a command needs. The node maps roles to permissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Every role that reads trips.
    Read,
    /// The booking role.
    Book,
    /// The inventory admin role.
    Manage,
    /// The ops role, which a tenant never has.
    Operate,
    /// The chaos role.
    Chaos,
    /// Each command in it is checked separately.
    PerPart,
    /// No client may send it.
    Internal,
}

/// What a retry of a command does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// It gets the first outcome.
    Replay,
    /// It runs again, which is safe.
    Rerun,
    /// There is none: the command is shard maintenance, and no client waits for it.
    Never,
}
