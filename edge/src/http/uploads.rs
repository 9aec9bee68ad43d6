//! Admits uploads before their body is read. They are buffered, so slots bound their memory.

use std::sync::Arc;

use axum::http::request::Parts;
use base::error::{Error, Result};
use base::service::Upload;
use identity::orgs::Member;
use parking_lot::Mutex;

use crate::layers::App;

const SLOTS: usize = 8;
/// Per organisation and per user, because one user can create several organisations.
const SLOTS_PER_SENDER: usize = 2;

struct Sender {
    org: String,
    user: String,
}

#[derive(Clone, Default)]
pub(super) struct Uploads(Arc<Mutex<Vec<Arc<Sender>>>>);

pub(super) struct Slot(Uploads, Arc<Sender>);

impl Uploads {
    pub(super) async fn admit(
        &self,
        app: &App,
        upload: &Upload,
        parts: &mut Parts,
    ) -> Result<Slot> {
        let member = Member::of_request(parts, app).await?;
        member.require(upload.permission.parse().map_err(Error::internal)?)?;
        let sender = Arc::new(Sender { org: member.org.id.clone(), user: member.user.id.clone() });
        let mut running = self.0.lock();
        let own = running.iter().filter(|it| it.org == sender.org || it.user == sender.user);
        if own.count() >= SLOTS_PER_SENDER || running.len() >= SLOTS {
            return Err(Error::overloaded());
        }
        running.push(sender.clone());
        Ok(Slot(self.clone(), sender))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let Self(Uploads(running), sender) = self;
        running.lock().retain(|other| !Arc::ptr_eq(other, sender));
    }
}
