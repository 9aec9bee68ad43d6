//! A JSON cursor that tracks its path for error messages.

use super::attribute::{Attribute, Attributes};
use super::builder::check_count;
use super::error::Problem;
use super::json::{Node, Step, locate, path_text};
use super::limits::{MAX_LABEL_BYTES, MAX_STRING_BYTES};
use super::{LayoutError, Location};

/// A parse error that is not yet associated with a file.
#[derive(Debug)]
pub(super) struct ParseError {
    at: Place,
    problem: Box<Problem>,
}

/// An unresolved source location.
#[derive(Clone, Debug)]
pub(super) enum Place {
    /// The file as a whole.
    File,
    /// A JSON path, resolved to a line and column later.
    Path(Vec<OwnedStep>),
    /// A line of a text file, from 1.
    Line(u32),
}

/// An owned [`Step`].
#[derive(Clone, Debug)]
pub(super) enum OwnedStep {
    Key(String),
    Index(usize),
}

impl ParseError {
    pub(super) fn new(at: Place, problem: Problem) -> Self {
        Self { at, problem: Box::new(problem) }
    }

    pub(super) fn problem(&self) -> &Problem {
        &self.problem
    }

    /// Resolves the location in `text` and builds the public error.
    pub(super) fn into_error(self, file: &str, text: &str) -> LayoutError {
        let at = match &self.at {
            Place::File => Location::default(),
            Place::Line(line) => Location { line: Some(*line), ..Location::default() },
            Place::Path(steps) => {
                let steps: Vec<Step<'_>> = steps
                    .iter()
                    .map(|step| match step {
                        OwnedStep::Key(key) => Step::Key(key),
                        OwnedStep::Index(index) => Step::Index(*index),
                    })
                    .collect();
                let (line, column) = locate(text, &steps);
                Location { line: Some(line), column: Some(column), path: Some(path_text(&steps)) }
            }
        };
        LayoutError { file: file.to_owned(), at, problem: self.problem }
    }
}

/// A value and the path to it.
#[derive(Clone)]
pub(super) struct Cursor<'a> {
    node: &'a Node,
    path: Vec<Step<'a>>,
}

impl<'a> Cursor<'a> {
    pub(super) fn root(node: &'a Node) -> Self {
        Self { node, path: Vec::new() }
    }

    pub(super) fn node(&self) -> &'a Node {
        self.node
    }

    /// The location of this value.
    pub(super) fn place(&self) -> Place {
        let owned = |step: &Step<'_>| match step {
            Step::Key(key) => OwnedStep::Key((*key).to_owned()),
            Step::Index(index) => OwnedStep::Index(*index),
        };
        Place::Path(self.path.iter().map(owned).collect())
    }

    /// Creates an error at this value.
    pub(super) fn error(&self, problem: Problem) -> ParseError {
        ParseError::new(self.place(), problem)
    }

    /// Creates an error that describes this value and the expected one.
    pub(super) fn wrong_type(&self, allowed: &'static str) -> ParseError {
        self.error(Problem::WrongType { found: self.node.describe(), allowed })
    }

    fn step(&self, node: &'a Node, step: Step<'a>) -> Cursor<'a> {
        let mut path = Vec::with_capacity(self.path.len() + 1);
        path.extend_from_slice(&self.path);
        path.push(step);
        Cursor { node, path }
    }

    /// The object's members, in source order.
    pub(super) fn members(&self) -> Result<Vec<(&'a str, Cursor<'a>)>, ParseError> {
        match self.node {
            Node::Object(members) => Ok(members
                .iter()
                .map(|(key, node)| (key.as_str(), self.step(node, Step::Key(key))))
                .collect()),
            _ => Err(self.wrong_type("an object")),
        }
    }

    /// Checks that this is an object with only the `allowed` keys.
    pub(super) fn only(&self, allowed: &[&'static str]) -> Result<(), ParseError> {
        for (key, member) in self.members()? {
            if !allowed.contains(&key) {
                let allowed = allowed.to_vec();
                return Err(member.error(Problem::UnknownKey { key: key.to_owned(), allowed }));
            }
        }
        Ok(())
    }

    /// The member `key`, if there is one.
    pub(super) fn get(&self, key: &'static str) -> Option<Cursor<'a>> {
        self.node.get(key).map(|node| self.step(node, Step::Key(key)))
    }

    /// The required member `key`.
    pub(super) fn need(&self, key: &'static str) -> Result<Cursor<'a>, ParseError> {
        self.get(key).ok_or_else(|| self.error(Problem::MissingKey(vec![key])))
    }

    /// The items of a list.
    pub(super) fn items(&self) -> Result<impl Iterator<Item = Cursor<'a>> + use<'a>, ParseError> {
        let Node::List(items) = self.node else {
            return Err(self.wrong_type("a list"));
        };
        let here = self.clone();
        let step = move |(index, node)| here.step(node, Step::Index(index));
        Ok(items.iter().enumerate().map(step))
    }

    /// Reads a string.
    pub(super) fn text(&self) -> Result<&'a str, ParseError> {
        match self.node {
            Node::Text(text) => self.at_most(MAX_STRING_BYTES, text),
            _ => Err(self.wrong_type("a string")),
        }
    }

    fn at_most(&self, max_bytes: usize, text: &'a str) -> Result<&'a str, ParseError> {
        if text.len() > max_bytes {
            check_count("bytes in the string", text.len(), max_bytes, &self.place())?;
        }
        Ok(text)
    }

    /// Reads a list of labels.
    pub(super) fn labels(&self) -> Result<Vec<String>, ParseError> {
        self.items()?.map(|item| item.label()).collect()
    }

    /// Reads a seat rank.
    pub(super) fn rank(&self) -> Result<u16, ParseError> {
        Ok(self.integer("rank", 1, u16::MAX.into())? as u16)
    }

    /// Reads a string or an integer, so `"row": 13` equals `"row": "13"`.
    pub(super) fn label(&self) -> Result<String, ParseError> {
        match self.node {
            Node::Text(text) => self.at_most(MAX_LABEL_BYTES, text).map(str::to_owned),
            Node::Integer(number) => Ok(number.to_string()),
            _ => Err(self.wrong_type("a string or an integer")),
        }
    }

    /// Reads an integer in `min..=max`.
    pub(super) fn integer(
        &self,
        what: &'static str,
        min: i64,
        max: i64,
    ) -> Result<i64, ParseError> {
        let found = match self.node {
            Node::Integer(number) => Some(*number),
            Node::Text(text) => text.trim().parse().ok(),
            _ => None,
        };
        match found {
            Some(found) if (min..=max).contains(&found) => Ok(found),
            Some(found) => Err(self.error(Problem::OutOfRange { what, found, min, max })),
            None => Err(self.wrong_type("an integer")),
        }
    }

    /// Reads any number.
    pub(super) fn number(&self) -> Result<f64, ParseError> {
        let number = match self.node {
            Node::Integer(number) => Some(*number as f64),
            Node::Real(number) => Some(*number),
            Node::Text(text) => text.trim().parse().ok(),
            _ => None,
        };
        number.filter(|number| number.is_finite()).ok_or_else(|| self.wrong_type("a number"))
    }

    /// Reads a list of attribute names.
    pub(super) fn attributes(&self) -> Result<Attributes, ParseError> {
        let mut set = Attributes::NONE;
        for item in self.items()? {
            let word = item.text()?;
            let attribute = Attribute::from_name(&word.trim().to_ascii_lowercase())
                .ok_or_else(|| item.error(Problem::UnknownAttribute { found: word.to_owned() }))?;
            set.insert(attribute);
        }
        Ok(set)
    }
}
