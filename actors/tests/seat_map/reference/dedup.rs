//! Retries, in the model.

use std::sync::Arc;

use proto::ids::{CommandId, HoldId, Timestamp};
use seatgrid_actors::seat_map::*;

use super::model::Model;

/// A command's id and, for a cancel or payment without an id of its own, its body.
type Key = (CommandId, Option<CommandBody>);

/// The first outcome of a command.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    key: Key,
    body: CommandBody,
    /// The definition at the time, which decides whether another body means the same.
    open: Arc<Open>,
    outcome: Outcome,
    pub(crate) at: Timestamp,
}

impl Model {
    /// The first answer to the id, or a new one.
    pub(crate) fn answer(&mut self, command: &Command, real: &Outcome) -> Outcome {
        let Command { id, body } = command;
        if let Some(Manage::Load(load)) = body.manage() {
            return self.load(*id, load);
        }
        if let Some(outcome) = self.earlier(command) {
            return outcome;
        }
        // This refusal is not recorded.
        self.check_bare_legs(body)?;
        let new: Vec<_> = parts(command).filter(|part| self.earlier(part).is_none()).collect();
        let outcome = self.canonical(body).and_then(|canonical| match body {
            CommandBody::Batch(commands) => self.batch(*id, commands, real),
            _ => self.decide(*id, &canonical, real),
        });
        let answer = Answer {
            key: self.key(command),
            body: body.clone(),
            open: Arc::clone(&self.open),
            outcome: outcome.clone(),
            at: self.at,
        };
        let is_refund = |refusal: &Refusal| {
            matches!(body, CommandBody::Confirm(_))
                && ["HOLD_EXPIRED", "HOLD_LOST", "MAX_PER_BUYER_EXCEEDED"].contains(&refusal.code())
        };
        match &outcome {
            Ok(Reply::Held(_) | Reply::Blocked { .. }) => {
                self.items.last_mut().unwrap().made_by = Some(answer)
            }
            Err(refusal) if self.v3 && derived_id::is_derived(command) && !is_refund(refusal) => {}
            _ => {
                for item in self.items.iter_mut().filter(|_| self.v3 && outcome.is_ok()) {
                    if item.state.class().is_some() && new.iter().any(|part| changes(part, item.id))
                    {
                        item.answers.push(answer.clone());
                    }
                }
                self.answers.push(answer);
            }
        }
        outcome
    }

    /// Whether a command that made no item has this id.
    pub(crate) fn has_answer(&self, id: CommandId) -> bool {
        self.answers.iter().any(|answer| answer.key == (id, None))
    }

    /// Makes `reply` the answer to a retry of the hold that made the newest item.
    pub(crate) fn note_made_by(&mut self, Command { id, body }: Command, reply: Reply) {
        let open = Arc::clone(&self.open);
        let answer = Answer { key: (id, None), body, open, outcome: Ok(reply), at: self.at };
        self.items.last_mut().unwrap().made_by = Some(answer);
    }

    fn key(&self, command: &Command) -> Key {
        let varies =
            matches!(command.body.base(), CommandBody::Cancel(_) | CommandBody::BeginPayment(_));
        let by_body = varies && self.v3 && derived_id::is_derived(command);
        (command.id, by_body.then(|| command.body.clone()))
    }

    pub(crate) fn earlier(&self, command: &Command) -> Option<Outcome> {
        let under = |key: Key| {
            let created = self.items.iter().flat_map(|item| &item.made_by);
            let changed =
                parts(command).flat_map(|part| self.live().filter(|item| changes(part, item.id)));
            let mut all =
                created.chain(&self.answers).chain(changed.flat_map(|item| &item.answers));
            let first = all.find(|answer| answer.key == key)?;
            let then = Model::new(Arc::clone(&first.open));
            let [was, is] = [&first.body, &command.body].map(|body| {
                then.canonical(body)
                    .ok()
                    .filter(|_| body.conditions().from_stop.is_empty())
                    .unwrap_or(body.clone())
            });
            Some(if was == is { first.outcome.clone() } else { Err(Refusal::IdReused) })
        };
        under((command.id, None)).filter(Result::is_ok).or_else(|| under(self.key(command)))
    }
}

fn parts(command: &Command) -> impl Iterator<Item = &Command> {
    match &command.body {
        CommandBody::Batch(commands) => commands.iter(),
        _ => std::slice::from_ref(command).iter(),
    }
}

/// Whether the command changes more of the item than its deadline.
fn changes(command: &Command, item: HoldId) -> bool {
    match command.body.base() {
        CommandBody::Confirm(Confirm { hold, .. })
        | CommandBody::Cancel(Cancel { hold, .. })
        | CommandBody::Swap(Swap { hold, .. })
        | CommandBody::Unblock(Unblock { block: hold, .. }) => *hold == item,
        CommandBody::Block(_) => command.id == item.into(),
        body => matches!(body.manage(), Some(Manage::Transfer(transfer)) if transfer.hold == item),
    }
}
