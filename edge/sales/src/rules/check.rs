//! Type checking. The `cel` crate finds unknown names and wrong types only when it evaluates them.

use std::fmt;

use cel::IdedExpr;
use cel::common::ast::{CallExpr, Expr, LiteralValue, operators as op};

use super::Variable;

#[derive(Clone, PartialEq, Eq)]
pub enum Type {
    Bool,
    Int,
    Double,
    String,
    List(Box<Type>),
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bool => f.write_str("bool"),
            Self::Int => f.write_str("int"),
            Self::Double => f.write_str("double"),
            Self::String => f.write_str("string"),
            Self::List(element) => write!(f, "list({element})"),
        }
    }
}

/// Why the node with this id is refused.
pub(super) struct Mistake {
    pub(super) node: u64,
    pub(super) message: String,
}

const FUNCTIONS: [&str; 8] =
    ["min", "max", "int", "double", "size", "contains", "startsWith", "endsWith"];

/// A text in an expression, and how it is compared.
pub(super) enum Quoted {
    Whole(String),
    Start(String),
    End(String),
    Part(String),
}

impl Quoted {
    /// The argument of a string method.
    fn of_call(call: &CallExpr) -> Option<Self> {
        let [argument] = &call.args[..] else { return None };
        let Expr::Literal(LiteralValue::String(text)) = &argument.expr else { return None };
        let text: &str = text.inner();
        match call.func_name.as_str() {
            "startsWith" => Some(Self::Start(text.to_owned())),
            "endsWith" => Some(Self::End(text.to_owned())),
            "contains" => Some(Self::Part(text.to_owned())),
            _ => None,
        }
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        match self {
            Self::Whole(text) => name == text,
            Self::Start(text) => name.starts_with(text),
            Self::End(text) => name.ends_with(text),
            Self::Part(text) => name.contains(text),
        }
    }
}

pub(super) struct Checker<T: 'static> {
    variables: &'static [Variable<T>],
    /// The variables that the checked expression reads.
    pub(super) reads: Vec<&'static Variable<T>>,
    pub(super) nodes: usize,
    pub(super) quoted: Vec<Quoted>,
    /// The first comparison of a variable with a value that it never has.
    pub(super) unknown_value: Option<Mistake>,
}

impl<T: 'static> Checker<T> {
    pub(super) fn new(variables: &'static [Variable<T>]) -> Self {
        Self { variables, reads: Vec::new(), nodes: 0, quoted: Vec::new(), unknown_value: None }
    }

    /// The parser has bounded the depth of this recursion.
    pub(super) fn check(&mut self, node: &IdedExpr) -> Result<Type, Mistake> {
        self.nodes += 1;
        let checked = match &node.expr {
            Expr::Literal(LiteralValue::Boolean(_)) => Ok(Type::Bool),
            Expr::Literal(LiteralValue::Int(_)) => Ok(Type::Int),
            Expr::Literal(LiteralValue::Double(_)) => Ok(Type::Double),
            Expr::Literal(LiteralValue::String(text)) => {
                let text: &str = text.inner();
                self.quoted.push(Quoted::Whole(text.to_owned()));
                Ok(Type::String)
            }
            Expr::Literal(_) => Err("null, bytes and uint are not supported".into()),
            Expr::Ident(name) => self.variable(name),
            Expr::List(list) => list_type(&self.check_all(list.elements.iter())?),
            Expr::Call(call) => {
                if let [a, b] = &call.args[..]
                    && [op::EQUALS, op::NOT_EQUALS, op::IN].contains(&call.func_name.as_str())
                    && self.unknown_value.is_none()
                {
                    self.unknown_value = self.compare(a, b).or_else(|| self.compare(b, a));
                }
                self.quoted.extend(Quoted::of_call(call));
                let operands = call.target.as_deref().into_iter().chain(&call.args);
                call_type(call, &self.check_all(operands)?)
            }
            Expr::Select(select) => {
                let operand = self.check(&select.operand)?;
                Err(format!("{operand} has no field {}", select.field))
            }
            Expr::Comprehension(_) => Err("macros such as all and map are not supported".into()),
            _ => Err("maps and messages are not supported".into()),
        };
        checked.map_err(|message| Mistake { node: node.id, message })
    }

    fn check_all<'a>(
        &mut self,
        nodes: impl Iterator<Item = &'a IdedExpr>,
    ) -> Result<Vec<Type>, Mistake> {
        nodes.map(|node| self.check(node)).collect()
    }

    fn compare(&self, variable: &IdedExpr, value: &IdedExpr) -> Option<Mistake> {
        let Expr::Ident(name) = &variable.expr else { return None };
        let known = self.variables.iter().find(|it| it.name == name.as_str())?.values?;
        let text: &str = match &value.expr {
            Expr::List(list) => {
                return list.elements.iter().find_map(|element| self.compare(variable, element));
            }
            Expr::Literal(LiteralValue::String(text)) => text.inner(),
            _ => return None,
        };
        let message = format!("{name} is never '{text}'; it is one of '{}'", known.join("', '"));
        (!known.contains(&text)).then_some(Mistake { node: value.id, message })
    }

    fn variable(&mut self, name: &str) -> Result<Type, String> {
        let Some(variable) = self.variables.iter().find(|variable| variable.name == name) else {
            let known = Vec::from_iter(self.variables.iter().map(|variable| variable.name));
            return Err(format!("unknown variable {name}; the variables are {}", known.join(", ")));
        };
        if !self.reads.iter().any(|read| read.name == name) {
            self.reads.push(variable);
        }
        Ok(variable.value_type())
    }
}

fn list_type(elements: &[Type]) -> Result<Type, String> {
    match elements {
        [first, rest @ ..] if rest.iter().all(|other| other == first) => {
            Ok(Type::List(Box::new(first.clone())))
        }
        _ => Err("a list needs one or more elements of the same type".into()),
    }
}

/// The target of a method is the first of the `operands`.
fn call_type(call: &CallExpr, operands: &[Type]) -> Result<Type, String> {
    use Type::{Bool, Double, Int, List, String};
    let name = call.func_name.as_str();
    let result = if call.target.is_some() {
        match (name, operands) {
            ("contains" | "startsWith" | "endsWith", [String, String]) => Some(Bool),
            ("size", [String | List(_)]) => Some(Int),
            _ => None,
        }
    } else {
        match (name, operands) {
            (op::LOGICAL_AND | op::LOGICAL_OR, [Bool, Bool]) | (op::LOGICAL_NOT, [Bool]) => {
                Some(Bool)
            }
            (op::CONDITIONAL, [Bool, a, b]) if a == b => Some(a.clone()),
            (op::EQUALS | op::NOT_EQUALS, [a, b]) if a == b => Some(Bool),
            (
                op::LESS | op::LESS_EQUALS | op::GREATER | op::GREATER_EQUALS,
                [a @ (Int | Double | String), b],
            ) if a == b => Some(Bool),
            (op::IN, [a, List(element)]) if *a == **element => Some(Bool),
            (op::ADD | op::SUBSTRACT | op::MULTIPLY | op::DIVIDE, [a @ (Int | Double), b])
                if a == b =>
            {
                Some(a.clone())
            }
            (op::NEGATE, [a @ (Int | Double)]) => Some(a.clone()),
            (op::MODULO | "min" | "max", [Int, Int])
            | ("int", [Int | Double])
            | ("size", [String | List(_)]) => Some(Int),
            ("double", [Int | Double]) => Some(Double),
            _ => None,
        }
    };
    result.ok_or_else(|| no_overload(name, operands))
}

fn no_overload(name: &str, operands: &[Type]) -> String {
    if name.starts_with(char::is_alphabetic) && !FUNCTIONS.contains(&name) {
        return format!("unknown function {name}; the functions are {}", FUNCTIONS.join(", "));
    }
    let types = Vec::from_iter(operands.iter().map(Type::to_string)).join(", ");
    let mixed = operands.contains(&Type::Int) && operands.contains(&Type::Double);
    let hint = if mixed { "; use whole numbers, such as x * 120 / 100 for x * 1.2" } else { "" };
    format!("{} cannot be applied to ({types}){hint}", name.replace(['_', '@'], ""))
}
