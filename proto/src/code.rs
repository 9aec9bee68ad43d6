//! Maps each error code to its name, gRPC status, HTTP status, retry policy and responsible party.

use crate::pb::Code;

/// Whether retrying a failed request can succeed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retry {
    /// Do not retry without changing the request.
    Never,
    /// Retry with the same id, possibly after a short delay or on another node.
    SameId,
    /// Try again after the time given in the response, when the trip's state may have changed.
    Later,
}

/// The party that must act on an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// The request was refused. The buyer should choose something else or wait.
    Buyer,
    /// The request is invalid or the cluster is unavailable. The client should fix it or retry.
    Caller,
    /// A bug in Seatgrid.
    Us,
}

/// The properties of an error code.
#[derive(Clone, Copy, Debug)]
pub struct Meaning {
    /// The error code.
    pub code: Code,
    /// The name used in `google.rpc.ErrorInfo.reason` and in HTTP responses.
    pub name: &'static str,
    /// The gRPC status of a unary call.
    pub grpc: tonic::Code,
    /// The HTTP status returned by a gateway.
    pub http: u16,
    /// The retry policy.
    pub retry: Retry,
    /// The party that must act.
    pub actor: Actor,
}

/// Whether a code's number is in a range that is reserved for requests that did not execute.
#[must_use]
pub fn is_in_refusal_range(number: i32) -> bool {
    matches!(number, 1..60 | 100..500)
}

macro_rules! table {
    ($($code:ident $name:literal $grpc:ident $http:literal $retry:ident $actor:ident;)*) => {
        /// Every code, in the order of the `.proto` file.
        pub const TABLE: &[Meaning] = &[$(Meaning {
            code: Code::$code,
            name: $name,
            grpc: tonic::Code::$grpc,
            http: $http,
            retry: Retry::$retry,
            actor: Actor::$actor,
        }),*];

        /// Looks up the properties of `code`.
        #[must_use]
        pub fn meaning(code: Code) -> &'static Meaning {
            const UNSPECIFIED: Meaning = Meaning {
                code: Code::Unspecified,
                name: "INTERNAL",
                grpc: tonic::Code::Internal,
                http: 500,
                retry: Retry::Never,
                actor: Actor::Us,
            };
            // The exhaustive match below makes a missing row a compile error.
            let mut row = 0;
            $(if code == Code::$code { return &TABLE[row]; } row += 1;)*
            let _ = row;
            match code { $(Code::$code)|* | Code::Unspecified => &UNSPECIFIED }
        }
    };
}

table! {
    SeatTaken            "SEAT_TAKEN"             FailedPrecondition 409 Later  Buyer;
    InsufficientStock    "INSUFFICIENT_STOCK"     FailedPrecondition 409 Later  Buyer;
    NotAdjacent          "NOT_ADJACENT"            FailedPrecondition 409 Later  Buyer;
    MaxPerBuyerExceeded  "MAX_PER_BUYER_EXCEEDED" ResourceExhausted  409 Never  Buyer;
    MaxPerHoldExceeded   "MAX_PER_HOLD_EXCEEDED"  InvalidArgument    400 Never  Buyer;
    BuyerRequired        "BUYER_REQUIRED"          InvalidArgument    400 Never  Caller;
    SaleNotOpen          "SALE_NOT_OPEN"          FailedPrecondition 403 Later  Buyer;
    SaleClosed           "SALE_CLOSED"            FailedPrecondition 403 Never  Buyer;
    TripFrozen           "TRIP_FROZEN"            FailedPrecondition 423 Later  Buyer;
    NoBoarding           "NO_BOARDING"            InvalidArgument    400 Never  Buyer;
    NoAlighting          "NO_ALIGHTING"            InvalidArgument    400 Never  Buyer;
    TripExists           "TRIP_EXISTS"            AlreadyExists      409 Never  Caller;
    TripNotFound         "TRIP_NOT_FOUND"         NotFound           404 Never  Caller;
    UnknownSeat          "UNKNOWN_SEAT"           NotFound           404 Never  Caller;
    UnknownZone          "UNKNOWN_ZONE"           NotFound           404 Never  Caller;
    WrongZone            "WRONG_ZONE"              InvalidArgument    400 Never  Caller;
    UnknownHold          "UNKNOWN_HOLD"           NotFound           404 Never  Caller;
    UnknownBlock         "UNKNOWN_BLOCK"           NotFound           404 Never  Caller;
    HoldExpired          "HOLD_EXPIRED"           FailedPrecondition 410 Never  Buyer;
    HoldReleased         "HOLD_RELEASED"          FailedPrecondition 410 Never  Buyer;
    HoldConfirmed        "HOLD_CONFIRMED"         FailedPrecondition 409 Never  Caller;
    HoldCancelled        "HOLD_CANCELLED"         FailedPrecondition 410 Never  Caller;
    HoldLost             "HOLD_LOST"              FailedPrecondition 410 Never  Buyer;
    HoldFenced           "HOLD_FENCED"            Aborted            409 Never  Caller;
    HoldNotConfirmed     "HOLD_NOT_CONFIRMED"     FailedPrecondition 409 Never  Caller;
    HoldCapReached       "HOLD_CAP_REACHED"        FailedPrecondition 409 Never  Buyer;
    NotInHold            "NOT_IN_HOLD"             InvalidArgument    400 Never  Caller;
    IdReused             "ID_REUSED"              AlreadyExists      422 Never  Caller;
    NotEntitled          "NOT_ENTITLED"           FailedPrecondition 403 Never  Buyer;
    WrongChannel         "WRONG_CHANNEL"          FailedPrecondition 409 Later  Buyer;
    BookingsAffected     "BOOKINGS_AFFECTED"      FailedPrecondition 409 Never  Caller;
    VersionMismatch      "VERSION_MISMATCH"       Aborted            409 Never  Caller;
    CursorExpired        "CURSOR_EXPIRED"         OutOfRange         410 Never  Caller;
    GroupFenced          "GROUP_FENCED"           Aborted            409 Later  Caller;
    MembershipRefused    "MEMBERSHIP_REFUSED"     FailedPrecondition 409 Never  Caller;
    WaitlistFull         "WAITLIST_FULL"          FailedPrecondition 409 Later  Buyer;
    ClassClosed          "CLASS_CLOSED"           FailedPrecondition 409 Later  Buyer;
    SelectionRule        "SELECTION_RULE"         FailedPrecondition 409 Never  Buyer;
    NotSupported         "NOT_SUPPORTED"          FailedPrecondition 409 Never  Caller;
    NamesChanged         "NAMES_CHANGED"          FailedPrecondition 409 Never  Buyer;
    ClusterClosed        "CLUSTER_CLOSED"         FailedPrecondition 503 Later  Caller;
    InvalidArgument      "INVALID_ARGUMENT"       InvalidArgument    400 Never  Caller;
    InvalidLegs          "INVALID_LEGS"           InvalidArgument    400 Never  Caller;
    InvalidTtl           "INVALID_TTL"            InvalidArgument    400 Never  Caller;
    InvalidQuantity      "INVALID_QUANTITY"       InvalidArgument    400 Never  Caller;
    InvalidLayout        "INVALID_LAYOUT"         InvalidArgument    400 Never  Caller;
    InvalidTrip          "INVALID_TRIP"            InvalidArgument    400 Never  Caller;
    DuplicateSeat        "DUPLICATE_SEAT"         InvalidArgument    400 Never  Caller;
    BatchInvalid         "BATCH_INVALID"          InvalidArgument    400 Never  Caller;
    TooLarge             "TOO_LARGE"              InvalidArgument    413 Never  Caller;
    UnknownClass         "UNKNOWN_CLASS"          NotFound           404 Never  Caller;
    UnknownSeason        "UNKNOWN_SEASON"         NotFound           404 Never  Caller;
    Overloaded           "OVERLOADED"             ResourceExhausted  503 SameId Caller;
    NotLeader            "NOT_LEADER"             Unavailable        503 SameId Caller;
    Unavailable          "UNAVAILABLE"            Unavailable        503 SameId Caller;
    DeadlineExceeded     "DEADLINE_EXCEEDED"      DeadlineExceeded   504 SameId Caller;
    UnknownOutcome       "UNKNOWN_OUTCOME"        Unavailable        503 SameId Caller;
    TripFenced           "TRIP_FENCED"            Internal           500 Never  Us;
    Internal             "INTERNAL"               Internal           500 Never  Us;
    ShuttingDown         "SHUTTING_DOWN"          Unavailable        503 SameId Caller;
    PermissionDenied     "PERMISSION_DENIED"      PermissionDenied   403 Never  Caller;
    Unauthenticated      "UNAUTHENTICATED"        Unauthenticated    401 Never  Caller;
    QuotaExceeded        "QUOTA_EXCEEDED"         ResourceExhausted  409 Never  Caller;
    HistoryChanged       "HISTORY_CHANGED"        FailedPrecondition 409 Never  Caller;
    TripDamaged          "TRIP_DAMAGED"           Unavailable        503 Later  Us;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_and_the_proto_file_name_the_same_codes() {
        for row in TABLE {
            assert_eq!(row.code.as_str_name(), format!("CODE_{}", row.name));
            assert_eq!(meaning(row.code).name, row.name);
        }
        let known = (0..1_000).filter(|&n| Code::try_from(n).is_ok()).count();
        assert_eq!(TABLE.len() + 1, known, "every code but UNSPECIFIED has a row");
    }

    #[test]
    fn the_refusal_ranges_have_only_definite_outcomes() {
        for row in TABLE {
            if is_in_refusal_range(row.code.into()) {
                assert!(row.actor != Actor::Us && row.retry != Retry::SameId, "{}", row.name);
            } else {
                assert_ne!(row.actor, Actor::Buyer, "{}", row.name);
            }
        }
    }

    #[test]
    fn a_refusal_is_never_retried_blindly() {
        for row in TABLE.iter().filter(|row| row.actor == Actor::Buyer) {
            assert_ne!(row.retry, Retry::SameId, "{}", row.name);
        }
    }
}
