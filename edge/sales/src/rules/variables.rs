//! The variables that an expression can read from facts of type `T`.

use cel::Value;
use serde::Serialize;
use utoipa::ToSchema;

use super::Type;

pub struct Variable<T> {
    pub(super) name: &'static str,
    meaning: &'static str,
    getter: Getter<T>,
    /// All that a string can be, if that is known.
    pub(super) values: Option<&'static [&'static str]>,
}

enum Getter<T> {
    Bool(fn(&T) -> bool),
    Int(fn(&T) -> i64),
    String(fn(&T) -> &str),
}

impl<T> Variable<T> {
    pub const fn bool(name: &'static str, meaning: &'static str, get: fn(&T) -> bool) -> Self {
        Self { name, meaning, getter: Getter::Bool(get), values: None }
    }

    pub const fn int(name: &'static str, meaning: &'static str, get: fn(&T) -> i64) -> Self {
        Self { name, meaning, getter: Getter::Int(get), values: None }
    }

    pub const fn string(name: &'static str, meaning: &'static str, get: fn(&T) -> &str) -> Self {
        Self { name, meaning, getter: Getter::String(get), values: None }
    }

    pub(crate) const fn one_of(mut self, values: &'static [&'static str]) -> Self {
        self.values = Some(values);
        self
    }

    pub(super) fn value_type(&self) -> Type {
        match self.getter {
            Getter::Bool(_) => Type::Bool,
            Getter::Int(_) => Type::Int,
            Getter::String(_) => Type::String,
        }
    }

    pub(super) fn value(&self, facts: &T) -> Value {
        match self.getter {
            Getter::Bool(get) => Value::Bool(get(facts)),
            Getter::Int(get) => Value::Int(get(facts)),
            Getter::String(get) => get(facts).into(),
        }
    }

    pub fn view(&self) -> VariableView {
        let value_type = self.value_type().to_string();
        VariableView { name: self.name, value_type, meaning: self.meaning }
    }
}

#[derive(Serialize, ToSchema)]
#[schema(as = RuleVariable)]
pub struct VariableView {
    name: &'static str,
    #[serde(rename = "type")]
    value_type: String,
    meaning: &'static str,
}
