//! Tests of the benchmark drivers.

#![allow(clippy::unwrap_used)]

mod etcd;
mod null;
mod redis_postgres;
mod redis_quorum;
