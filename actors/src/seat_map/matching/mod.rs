//! Decides which seats and zones of one layout are the same in another.
//!
//! Updates and restores apply these rules, so old log entries must keep their results.
//!
//! | File | Decides |
//! |---|---|
//! | `layout_match` | Whether the owner of a place keeps it |
//! | `label_match` | Which seats are the same, by what a visitor sees |
//! | `section_match`, `section_similarity` | Which sections are the same, for `label_match` |
//! | `seat_links` | Which of several seats with equal labels are the same, for `label_match` |
//! | `seat_identity` | Which seats are the same in log entries of cluster version 5 |

mod label_match;
#[cfg(test)]
mod label_match_tests;
mod layout_match;
mod seat_identity;
#[cfg(test)]
mod seat_identity_tests;
mod seat_links;
mod section_match;
mod section_similarity;
mod sections;
mod shown_seats;

pub(super) use label_match::match_by_labels;
pub(super) use layout_match::{LayoutMatch, SeatMatch};
pub(super) use seat_identity::renamed_seats;
