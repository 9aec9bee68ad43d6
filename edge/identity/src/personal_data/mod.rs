//! Encryption, export and erasure of personal data. Each service declares its own tables.

mod erase;
mod export;
pub mod mail_folder;
mod rewrite;
mod routes;

pub use self::erase::{Eraser, run_jobs};
pub use self::rewrite::encrypt_existing;

use crate::app::{Service, Tasks};

pub const SERVICE: Service = Service { direct_routes: routes::routes, tasks, ..Service::NONE };

fn tasks(tasks: &mut Tasks<'_>) {
    tasks.every("key rotation", 10_000, rewrite::rotate);
}
