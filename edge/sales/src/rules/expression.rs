//! One compiled CEL expression.

use std::sync::{Arc, LazyLock};

use base::error::{Error, Result};
use cel::common::ast::SourceInfo;
use cel::parser::Parser;
use cel::{Context, Env, ExecutionError, IdedExpr, ParseErrors, Value};

use super::check::{Checker, Quoted, Type};
use super::limits::{MAX_DEPTH, MAX_EXPRESSION_CHARS};
use super::variables::Variable;

static FUNCTIONS: LazyLock<Context<'static, 'static>> = LazyLock::new(|| {
    let mut context = Context::with_env(Arc::new(Env::stdlib()));
    context
        .add_function("min", |a: i64, b: i64| a.min(b))
        .and_then(|()| context.add_function("max", |a: i64, b: i64| a.max(b)))
        .expect("the standard library has neither min nor max");
    context
});

/// An expression over facts of type `T`.
pub struct Expression<T: 'static> {
    tree: IdedExpr,
    nodes: usize,
    reads: Vec<&'static Variable<T>>,
    quoted: Vec<Quoted>,
    /// Set if it compares a variable with a value that the variable never has.
    pub(crate) unknown_value: Option<Error>,
}

/// A line and a column, counted in characters from 1.
type Position = (usize, usize);

impl<T: 'static> Expression<T> {
    /// Errors name `field` and a position. Call this only from [`super::RuleSet::compile`], which
    /// runs on a large stack.
    pub fn compile(
        field: &str,
        source: &str,
        variables: &'static [Variable<T>],
        expected: &Type,
    ) -> Result<Self> {
        Self::try_compile(field, source, variables, expected)
            .map_err(|(at, message)| invalid(field, at, &message))
    }

    fn try_compile(
        field: &str,
        source: &str,
        variables: &'static [Variable<T>],
        expected: &Type,
    ) -> Result<Self, (Position, String)> {
        if let Some((offset, _)) = source.char_indices().nth(MAX_EXPRESSION_CHARS) {
            let message = format!("an expression has at most {MAX_EXPRESSION_CHARS} characters");
            return Err((position(source, offset), message));
        }
        if source.trim().is_empty() {
            return Err(((1, 1), "the expression is empty".into()));
        }
        let parser = Parser::new().max_recursion_depth(MAX_DEPTH).error_recovery_limit(1);
        let (tree, info) = parser.parse_with_source_info(source).map_err(syntax_error)?;
        let mut checker = Checker::new(variables);
        let checked = checker.check(&tree);
        let found = checked.map_err(|mistake| (locate(&info, mistake.node), mistake.message))?;
        if found != *expected {
            let message = format!("the result must be {expected}, not {found}");
            return Err((locate(&info, tree.id), message));
        }
        let unknown_value = checker
            .unknown_value
            .take()
            .map(|it| invalid(field, locate(&info, it.node), &it.message));
        let Checker { nodes, reads, quoted, .. } = checker;
        Ok(Self { tree, nodes, reads, quoted, unknown_value })
    }

    /// The most steps that an evaluation takes: one per operator, value and variable.
    pub fn steps(&self) -> usize {
        self.nodes
    }

    /// The names of the variables that it reads.
    pub fn reads(&self) -> impl Iterator<Item = &'static str> {
        self.reads.iter().map(|variable| variable.name)
    }

    /// Whether it has this text, or a string method that the text satisfies.
    pub fn quotes(&self, text: &str) -> bool {
        self.quoted.iter().any(|quoted| quoted.matches(text))
    }

    /// The value of a `bool` expression. Only arithmetic can fail.
    pub fn test(&self, facts: &T) -> Result<bool, &'static str> {
        Ok(matches!(self.evaluate(facts)?, Value::Bool(true)))
    }

    /// The value of an `int` expression.
    pub fn compute(&self, facts: &T) -> Result<i64, &'static str> {
        match self.evaluate(facts)? {
            Value::Int(value) => Ok(value),
            _ => Err("the result is not an int"),
        }
    }

    fn evaluate(&self, facts: &T) -> Result<Value, &'static str> {
        let mut context = FUNCTIONS.new_inner_scope();
        for variable in &self.reads {
            context.add_variable_from_value(variable.name, variable.value(facts));
        }
        context.resolve(&self.tree).map_err(|error| match error {
            ExecutionError::DivisionByZero(_) | ExecutionError::RemainderByZero(_) => {
                "division by zero"
            }
            _ => "a number is out of range",
        })
    }
}

fn invalid(field: &str, (line, column): Position, message: &str) -> Error {
    Error::invalid(field, format!("line {line}, column {column}: {message}"))
        .detail("line", line)
        .detail("column", column)
}

fn syntax_error(failure: ParseErrors) -> (Position, String) {
    let too_deep = failure.errors.iter().find(|error| error.msg.contains("Recursion limit"));
    let Some(error) = too_deep.or(failure.errors.first()) else {
        return ((1, 1), "syntax error".into());
    };
    let at = (error.pos.0.max(1).unsigned_abs(), error.pos.1.max(1).unsigned_abs());
    if too_deep.is_some() {
        return (at, format!("an expression nests at most {MAX_DEPTH} levels deep"));
    }
    // The list of expected tokens uses the grammar's internal names.
    let message = error.msg.split(" expecting ").next().unwrap_or_default();
    let message = message.replace("Syntax error", "syntax error");
    (at, message.replace("mismatched input '<EOF>'", "the expression is incomplete"))
}

fn locate(info: &SourceInfo, node: u64) -> Position {
    position(&info.source, info.offset_for(node).map_or(0, |(start, _)| start as usize))
}

fn position(source: &str, byte_offset: usize) -> Position {
    let before = source.char_indices().take_while(|&(offset, _)| offset < byte_offset);
    before.fold(
        (1, 1),
        |(line, column), (_, character)| {
            if character == '\n' { (line + 1, 1) } else { (line, column + 1) }
        },
    )
}
