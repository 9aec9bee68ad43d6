//! Counts this process's requests for the shows whose waiting room can switch itself on.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use base::config::Config;

use crate::catalog::shows::Show;

#[derive(Default)]
pub struct Load(Mutex<HashMap<String, u32>>);

impl Load {
    pub fn count(&self, config: &Config, show: &Show) {
        if show.auto_threshold(config).is_some() {
            *self.lock().entry(show.id.clone()).or_default() += 1;
        }
    }

    /// The requests since the last call, by show.
    pub fn take(&self) -> HashMap<String, u32> {
        std::mem::take(&mut self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
