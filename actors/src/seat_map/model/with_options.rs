//! Attaches options and conditions to a command, if they apply to its kind.

use super::command::{CommandBody, WithOptions};
use super::conditions::Conditions;
use super::invalid_option::InvalidOption;
use super::options::HoldOptions;

impl CommandBody {
    /// Attaches options to a hold, or `override_rules` to a swap. Empty options leave the command,
    /// and its fingerprint, unchanged.
    pub fn with_options(self, options: HoldOptions) -> Result<Self, InvalidOption> {
        if options.is_empty() {
            return Ok(self);
        }
        if matches!(self, Self::WithOptions(_)) {
            return Err(InvalidOption::not_a_hold());
        }
        options.borrowed().validate_for(self.kind())?;
        let conditions = Conditions::default();
        Ok(Self::WithOptions(Box::new(WithOptions { base: self, options, conditions })))
    }

    /// Attaches stops to a hold, after its options, or a fence to a cancel. Empty conditions leave
    /// the command unchanged.
    pub fn with_conditions(self, conditions: Conditions) -> Result<Self, InvalidOption> {
        if conditions.is_empty() {
            return Ok(self);
        }
        conditions.validate_for(self.kind())?;
        Ok(Self::WithOptions(Box::new(match self {
            Self::WithOptions(with) => WithOptions { conditions, ..*with },
            base => WithOptions { base, options: HoldOptions::default(), conditions },
        })))
    }

    /// Requires the trip to have this [names id](super::Open::names_id), after the options were attached.
    /// 0 removes the requirement.
    pub fn if_names(self, names_id: u64) -> Result<Self, InvalidOption> {
        let conditions = Conditions { if_names: names_id, ..self.conditions().clone() };
        self.replace_conditions(conditions)
    }

    /// Requires its hold or booking to have this revision, after the options and other conditions
    /// were attached. 0 removes the requirement.
    pub fn if_revision(self, revision: u64) -> Result<Self, InvalidOption> {
        let conditions = Conditions { if_revision: revision, ..self.conditions().clone() };
        self.replace_conditions(conditions)
    }

    fn replace_conditions(self, conditions: Conditions) -> Result<Self, InvalidOption> {
        match self {
            Self::WithOptions(with) => with.base.with_options(with.options)?,
            base => base,
        }
        .with_conditions(conditions)
    }
}
