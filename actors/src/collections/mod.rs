//! Generic containers and cache prefetching.

pub(crate) mod bitmap;
pub(crate) mod id_table;
mod inline_vec;
pub(crate) mod name_key;
pub(crate) mod prefetch;

pub use inline_vec::InlineVec;
