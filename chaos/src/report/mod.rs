//! Self-contained HTML reports without scripts.
//!
//! [`render`] formats a [`Page`], which may include the [`ClusterEvents`] of a run.
//! `timeline` and `lanes` draw the charts, and `tables` writes the rest.

#[macro_use]
mod html;
mod axis;
mod buckets;
mod cluster_events;
mod lanes;
mod tables;
mod timeline;

use crate::verify::{Contradiction, History};
use html::Esc;

pub use cluster_events::{ClusterEvents, FailoverTimes, FaultRecord, LeaderChange};
pub use tables::{Check, checks_of};

/// Maximum contradictions drawn as charts.
const DRAWN: usize = 6;

/// Other violations shown before the list is collapsed.
const FEW: usize = 8;

/// Messages longer than this are debugging detail and use small type.
const LONG: usize = 300;

/// Maximum contradictions listed.
const LISTED: usize = 50;

/// Severity of a result, which selects its colour and symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Passed.
    Good,
    /// Inconclusive.
    Open,
    /// Failed.
    Bad,
}

/// Contents of a report.
#[derive(Debug)]
pub struct Page<'a> {
    /// Severity of the verdict.
    pub tone: Tone,
    /// The verdict in a word.
    pub word: &'a str,
    /// A short summary of the verdict.
    pub sentence: String,
    /// What a plan shows when it passes.
    pub proves: Option<&'a str>,
    /// The reproduction command.
    pub reproduce: String,
    /// Run details as names and values.
    pub facts: Vec<(&'a str, String)>,
    /// Everything that was checked.
    pub checks: Vec<Check>,
    /// The calls.
    pub history: &'a History,
    /// A note on which calls are included; empty if all are.
    pub calls_are: &'a str,
    /// Calls that contradict each other.
    pub contradictions: &'a [Contradiction],
    /// Other violations.
    pub violations: Vec<&'a str>,
    /// Reasons why the run is inconclusive.
    pub invalid: &'a [String],
    /// Faults and leader changes, if known.
    pub course: Option<&'a ClusterEvents>,
    /// All runs of the plan: seed, verdict, and what happened.
    pub runs: Vec<[String; 3]>,
}

/// The page as HTML.
#[must_use]
pub fn render(page: &Page<'_>) -> String {
    let mut html = String::from("<!doctype html>\n<html lang=en>\n<head>\n<meta charset=utf-8>\n");
    put!(
        html,
        "<meta name=viewport content=\"width=device-width, initial-scale=1\">\n\
         <title>{word}: {title}</title>\n<style>\n{style}</style>\n</head>\n<body>\n<main>\n",
        word = Esc(page.word),
        title = Esc(page.facts.first().map_or("history", |(_, value)| value)),
        style = include_str!("style.css"),
    );
    head(&mut html, page);
    contradictions(&mut html, page);
    timeline::draw(&mut html, page);
    tables::checks(&mut html, &page.checks);
    if let Some(course) = page.course {
        tables::waits(&mut html, course);
        tables::faults(&mut html, course);
    }
    tables::calls(&mut html, page);
    tables::runs(&mut html, &page.runs);
    html.push_str("</main>\n</body>\n</html>\n");
    html
}

fn head(html: &mut String, page: &Page<'_>) {
    let (class, sign) = match page.tone {
        Tone::Good => ("good", "✓"),
        Tone::Open => ("open", "?"),
        Tone::Bad => ("bad", "✗"),
    };
    put!(
        html,
        "<header class={class}>\n<h1><span aria-hidden=true>{sign}</span> {}</h1>\n<p \
         class=lead>{}</p>\n",
        Esc(page.word),
        Esc(&page.sentence)
    );
    if let Some(proves) = page.proves {
        put!(html, "<p><strong>Expected behaviour:</strong> {}</p>", Esc(proves));
    }
    put!(
        html,
        "</header>\n<p class=again><span>REPRODUCE WITH:</span> <code>{}</code></p>\n<dl>\n",
        Esc(&page.reproduce)
    );
    for (name, value) in &page.facts {
        put!(html, "<div><dt>{}</dt><dd>{}</dd></div>", Esc(name), Esc(value));
    }
    html.push_str("</dl>\n");
}

/// Writes the violations and their charts.
fn contradictions(html: &mut String, page: &Page<'_>) {
    let Page { contradictions: found, violations: others, invalid, .. } = page;
    if !invalid.is_empty() {
        let heading = match page.tone {
            Tone::Bad => "Other problems with this run",
            _ => "Why this run is inconclusive",
        };
        put!(html, "<section>\n<h2>{heading}</h2>\n<ul>\n");
        for why in invalid.iter() {
            put!(html, "<li>{}</li>", Esc(why));
        }
        html.push_str("</ul>\n</section>\n");
    }
    if others.is_empty() && found.is_empty() {
        return;
    }
    html.push_str("<section>\n<h2>Violations</h2>\n");
    for (number, contradiction) in (1_usize..).zip(found.iter().take(LISTED)) {
        put!(html, "<article>\n<h3>{number}. <code>{}</code></h3>\n", Esc(contradiction.rule));
        if let Some(rule) = page.checks.iter().find(|check| check.name == contradiction.rule) {
            put!(html, "<p>Requirement: {}.</p>\n", Esc(rule.demands));
        }
        let class = if contradiction.text.len() > LONG { " class=note" } else { "" };
        put!(html, "<p{class}>{}</p>\n", Esc(&contradiction.text));
        let same = |other: &Contradiction| other.lines == contradiction.lines;
        if found[..number - 1].iter().any(same) {
            html.push_str("<p class=note>These calls are shown in an earlier chart.</p>\n");
        } else if number <= DRAWN {
            lanes::draw(html, page.history, contradiction);
        }
        html.push_str("</article>\n");
    }
    if !others.is_empty() {
        html.push_str("<h3>Found during the run or in the final checks</h3>\n<ul>\n");
        let tell = |html: &mut String, some: &[&str]| {
            some.iter().for_each(|what| put!(html, "<li>{}</li>\n", Esc(what)));
        };
        let (first, more) = others.split_at(others.len().min(FEW));
        tell(html, first);
        html.push_str("</ul>\n");
        let more = &more[..more.len().min(LISTED)];
        if !more.is_empty() {
            put!(html, "<details>\n<summary>{} more</summary>\n<ul class=note>\n", more.len());
            tell(html, more);
            html.push_str("</ul>\n</details>\n");
        }
    }
    html.push_str("</section>\n");
}
