//! Supervision of a simulated process.

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::exits::Exits;

/// The root of a process's actors: when a shard's actor dies, the process stops.
pub(super) struct Supervisor;

impl Actor for Supervisor {
    type Msg = ();
    type State = Exits;
    type Arguments = Exits;

    async fn pre_start(
        &self,
        _myself: ActorRef<()>,
        exits: Exits,
    ) -> Result<Exits, ActorProcessingErr> {
        Ok(exits)
    }

    async fn handle_supervisor_evt(
        &self,
        _myself: ActorRef<()>,
        event: SupervisionEvent,
        exits: &mut Exits,
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(_, why) = event {
            exits.tell(&format!("an actor failed: {why}"));
        }
        Ok(())
    }
}
