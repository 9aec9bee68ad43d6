//! Former names, kept so that existing code compiles.

/// Moved to [`crate::pipeline::fields`].
#[deprecated(note = "use `pipeline::fields`")]
pub mod fields {
    pub use crate::pipeline::fields::*;
}

/// Moved to [`crate::pipeline::hold_end`].
#[deprecated(note = "use `pipeline::hold_end`")]
pub mod hold_end {
    pub use crate::pipeline::hold_end::*;
}

/// Moved to [`crate::pipeline::replies`].
#[deprecated(note = "use `pipeline::replies`")]
pub mod replies {
    pub use crate::pipeline::replies::*;
}

/// Moved to [`crate::pipeline::seat_hold`].
#[deprecated(note = "use `pipeline::seat_hold`")]
pub mod seat_hold {
    pub use crate::pipeline::seat_hold::*;
}

/// Moved to [`crate::codec::shape`].
#[deprecated(note = "use `codec::shape`")]
pub mod shape {
    pub use crate::codec::shape::*;
}

/// Moved to [`crate::spans`].
#[deprecated(note = "use `spans`")]
pub mod line {
    pub use crate::spans::*;

    /// Renamed to [`crate::spans::ALL`].
    #[deprecated(note = "use `spans::ALL`")]
    pub const STATIONS: [&str; 8] = ALL;
}

/// Renamed to [`crate::pipeline::Envelope`].
#[deprecated(note = "use `Envelope`")]
pub type Addition = crate::pipeline::Envelope;
