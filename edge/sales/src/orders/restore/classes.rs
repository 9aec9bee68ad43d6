//! The fare classes of a trip under repair.

use base::error::Result;
use client_sdk::ids::{Legs, Timestamp};
use client_sdk::{SetClass, TripView, pb};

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
        for old in self.read(TripView::default()).await?.classes {
            if wanted.iter().all(|class| (&class.name, &class.zone) != (&old.name, &old.zone)) {
                self.set_class(SetClass::remove(self.id, old.name).zone(old.zone)).await?;
            }
        }
        for class in wanted {
            if let Some(error) = refusal(self.restore_class(class).await)? {
                let (id, name) = (self.id, &class.name);
                findings.unresolved(format!("trip {id}: set the class {name} again: {error}"));
            }
        }
        Ok(())
    }

    async fn restore_class(self, class: &pb::FareClass) -> Result<()> {
        let mut request = self.entry(class).rank(class.rank).nested(class.nested);
        (request.limit, request.unlimited) = (class.limit, class.limit.is_none());
        request.opens_at = Some(Timestamp::from_unix_ms(class.opens_at_ms));
        request.closes_at = Some(Timestamp::from_unix_ms(class.closes_at_ms));
        self.set_class(request).await?;
        for &pb::LegLimit { leg, limit } in &class.leg_limits {
            let legs = Legs::new(leg as u16, leg as u16 + 1)?;
            self.set_class(self.entry(class).legs(legs).limit(limit)).await?;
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
