//! The fare classes of a trip under repair.

use base::error::Result;
use client_sdk::{SetClass, SetClasses, TripView, pb};

use super::findings::Findings;
use super::trip::{Trip, refusal};

impl Trip<'_> {
    /// A repeated late confirm must not fail on a limit that it has passed before.
    pub(super) async fn lift_class_limits(self, present: &[pb::FareClass]) -> Result<()> {
        for class in present {
            self.set_class(self.entry(class).unlimited(true)).await?;
        }
        Ok(())
    }

    /// The trip must have its wanted stops and zones.
    pub(super) async fn restore_classes(
        self,
        wanted: &[pb::FareClass],
        findings: &mut Findings,
    ) -> Result<()> {
        let present = self.read(TripView::default()).await?;
        for old in present.classes {
            if wanted.iter().all(|class| (&class.name, &class.zone) != (&old.name, &old.zone)) {
                self.set_class(SetClass::remove(self.id, old.name).zone(old.zone)).await?;
            } else if old.closed || !old.closed_legs.is_empty() {
                self.set_class(self.entry(&old).closed(false)).await?;
            }
        }
        for class in wanted {
            if let Some(error) = refusal(self.restore_class(class, present.names_id).await)? {
                let id = self.id;
                let name = &class.name;
                findings.unresolved(format!("trip {id}: set the class {name} again: {error}"));
            }
        }
        Ok(())
    }

    async fn restore_class(self, class: &pb::FareClass, names_id: u64) -> Result<()> {
        for change in SetClasses::copy(self.id, std::slice::from_ref(class)).changes {
            self.set_class(change.if_names(names_id)).await?;
        }
        Ok(())
    }

    fn entry(self, class: &pb::FareClass) -> SetClass {
        SetClass::new(self.id, &class.name).zone(&class.zone)
    }

    async fn set_class(self, request: SetClass) -> Result<()> {
        self.call(|client| client.set_class(request)).await.map(drop)
    }
}
