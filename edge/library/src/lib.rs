//! The HTTP facade, the web shop and the thin services behind them.
//!
//! The edge is an ordinary SDK client. The cluster owns seats; SQL owns users and money. [`Server`]
//! serves requests, and [`Operator`] and [`Database`] back the administrative commands.

// A crate of its own, so that the API includes the shop even with `default-features = false`.
pub use edge::*;
