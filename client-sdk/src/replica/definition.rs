//! Replaces a replica's definition, from a snapshot or from the feed.

use std::collections::BTreeMap;

use proto::pb;

use super::ReplicaError::{self, Incomplete};
use super::TripReplica;
use super::seats::Seats;
use crate::layout::layout_seats;

impl TripReplica {
    pub(super) fn of_snapshot(trip: &pb::GetTripResponse) -> Self {
        let zone = |zone: &pb::ZoneTotals| pb::Zone {
            name: zone.zone.clone(),
            general_admission_capacity: zone
                .general_admission
                .then(|| zone.totals.unwrap_or_default().capacity),
        };
        let mut replica = Self {
            trip_id: trip.trip_id.clone(),
            incarnation: trip.incarnation,
            version: trip.version,
            position: trip.position.unwrap_or_default().index,
            title: trip.title.clone(),
            stops: trip.stops.clone(),
            rules: trip.rules.unwrap_or_default(),
            source: trip.source,
            source_key: trip.source_key.clone(),
            suspensions: trip.suspensions.clone(),
            zones: trip.zones.iter().map(zone).collect(),
            exact: !trip.owners.is_empty()
                || trip.totals.is_some_and(|all| all.free == all.capacity),
            frozen: trip.frozen,
            closed: trip.closed,
            cancelled: trip.cancelled,
            ..Self::default()
        };
        replica.set_channels(&trip.channels);
        replica.set_classes(&trip.classes);
        replica.set_places(Seats::new(trip.seats.iter().cloned()), trip.owners.clone());
        if trip.owners.is_empty() {
            for seat in &trip.seats {
                replica.seats.set(&[seat.number], None, seat.state());
            }
        }
        replica
    }

    /// Applies the definition of an `OPENED` or `UPDATED` change.
    pub(super) fn redefine(&mut self, record: &pb::FeedChange) -> Result<(), ReplicaError> {
        let Some(new) = &record.definition else {
            return Err(Incomplete("changes before cluster version 4 have no definition"));
        };
        if new.layout_omitted {
            return Err(Incomplete("the layout was omitted; read the feed with `large_layouts`"));
        }
        if !self.exact {
            return Err(Incomplete("the snapshot had no owners"));
        }
        if new.layout.is_some() || !new.stop_mapping.is_empty() {
            self.carry_over(new)?;
        }
        if let Some(layout) = &new.layout {
            self.zones.clone_from(&layout.zones);
        }
        self.title.clone_from(&new.title);
        self.stops.clone_from(&new.stops);
        self.source_key.clone_from(&new.source_key);
        self.suspensions.clone_from(&new.suspensions);
        self.incarnation = new.incarnation;
        self.source = new.source;
        self.rules = new.rules.unwrap_or_default();
        self.set_channels(&new.channels);
        self.set_classes(&new.classes);
        Ok(())
    }

    /// Gives all owners the seat numbers, legs and zones of the new definition.
    fn carry_over(&mut self, new: &pb::TripDefinition) -> Result<(), ReplicaError> {
        let seats = match &new.layout {
            Some(layout) => Seats::new(layout_seats(layout)),
            None => Seats::new(self.seats().cloned()),
        };
        let numbers =
            BTreeMap::from_iter(seats.iter().map(|seat| (&seat.info.name, seat.info.number)));
        let zones = BTreeMap::from_iter(
            new.zone_mapping.iter().map(|zone| (&zone.old_zone, &zone.new_zone)),
        );
        let stop = |old: u32| match &new.stop_mapping[..] {
            [] => Some(old),
            mapping => u32::try_from(*mapping.get(old as usize)?).ok(),
        };
        let carry = |mut owner: pb::Owner| {
            for seat in &mut owner.seats {
                *seat = *numbers.get(&self.seat(*seat)?.name)?;
            }
            owner.seats.sort_unstable();
            let legs = owner.legs?;
            owner.legs = Some(pb::Legs { from: stop(legs.from)?, to: stop(legs.to)? });
            if let Some(&zone) = zones.get(&owner.zone) {
                owner.zone.clone_from(zone);
            }
            Some(owner)
        };
        let owners: Option<_> = self.owners().cloned().map(carry).collect();
        let owners = owners.ok_or(Incomplete("an owner has a seat or stop that was removed"))?;
        self.set_places(seats, owners);
        Ok(())
    }

    fn set_places(&mut self, seats: Seats, owners: Vec<pb::Owner>) {
        self.seats = seats;
        for owner in &owners {
            self.seats.set(&owner.seats, owner.legs, owner.state());
        }
        self.owners = owners.into_iter().map(|owner| (owner.hold_id.clone(), owner)).collect();
    }

    fn set_classes(&mut self, all: &[pb::FareClass]) {
        let uncounted = |class| pb::FareClass { used: 0, available: 0, ..class };
        self.classes = all.iter().cloned().map(uncounted).collect();
        self.classes.sort_by_cached_key(|it| (it.zone.clone(), it.rank, it.name.clone()));
    }

    fn set_channels(&mut self, changed: &[pb::Channel]) {
        for channel in changed {
            if channel.seats.is_empty() && channel.zone.is_empty() {
                self.channels.remove(&channel.name);
            } else {
                self.channels
                    .insert(channel.name.clone(), pb::Channel { used: 0, ..channel.clone() });
            }
        }
    }
}
