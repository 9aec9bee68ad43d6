//! What routes have in common: extractors, response bodies and paging.

mod csv;
mod envelope;
mod extract;
mod idempotency;
mod paging;
mod tagged;

pub use self::csv::{Cell, Csv};
pub use self::envelope::{Accepted, Cause, Created, Data, Empty, ErrorBody};
pub use self::extract::{Json, NoBody, NoQuery, Path, Query, header};
pub use self::idempotency::{IdempotencyKey, REPLAYED, mark_replayed};
pub use self::paging::{LongPaging, Page, Paging};
pub use self::tagged::Tagged;
