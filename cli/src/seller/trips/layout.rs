//! `seatgrid layout`: draws and validates layout files.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use client_sdk::layout::{LayoutDocument, Problem, ZoneKind};
use serde::Serialize;

use crate::base::failure::Failure;
use crate::base::output::{Show, pairs};
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum LayoutCommand {
    /// Draw a layout.
    Show {
        /// Layout file.
        file: PathBuf,
        /// Write the seat plan as an SVG image.
        #[arg(long)]
        svg: bool,
        #[command(flatten)]
        columns: Columns,
    },
    /// Validate layout files.
    Lint {
        /// Layout files.
        #[arg(required = true)]
        files: Vec<PathBuf>,
        #[command(flatten)]
        columns: Columns,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Columns {
    /// What the columns of a seat list mean, such as "Wagon=coach, Note=ignore".
    #[arg(long, value_name = "MAPPING")]
    columns: Option<String>,
}

impl Columns {
    pub(crate) fn mapping(&self) -> &str {
        self.columns.as_deref().unwrap_or_default()
    }
}

#[derive(Debug, Serialize)]
struct Summary {
    file: String,
    name: String,
    seats: usize,
    general_admission: u64,
    rows: usize,
    units: usize,
    zones: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    #[serde(skip)]
    drawing: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    svg: Option<String>,
}

#[derive(Debug, Serialize)]
struct Lint {
    layouts: Vec<Summary>,
}

impl Show for Summary {
    fn text(&self) -> String {
        self.svg.as_ref().unwrap_or(&self.drawing).clone()
    }
}

impl Show for Lint {
    fn text(&self) -> String {
        let lines = self.layouts.iter().map(|layout| {
            let seats = layout.seats;
            let standing = layout.general_admission;
            let units =
                if layout.units > 0 { format!(", {} units", layout.units) } else { "".into() };
            let counts = format!("{seats} seats, {standing} general-admission places{units}");
            pairs(&[(&layout.file, format!("ok: {}, {counts}", layout.name))])
        });
        lines.collect::<Vec<_>>().join("\n")
    }
}

pub(crate) fn run(context: &Context, command: LayoutCommand) -> Result<(), Failure> {
    match command {
        LayoutCommand::Show { file, svg, columns } => {
            context.print(&summary(context, &file, &columns, svg)?)
        }
        LayoutCommand::Lint { files, columns } => {
            let layouts = files.iter().map(|file| summary(context, file, &columns, false));
            context.print(&Lint { layouts: layouts.collect::<Result<_, _>>()? })
        }
    }
}

/// Reads a layout file with the mapping of `--columns`, and prints its warnings.
pub(crate) fn load(
    context: &Context,
    file: &Path,
    columns: &str,
) -> Result<LayoutDocument, Failure> {
    load_with_advice(context, file, columns, "pass it as --columns")
}

/// `advice` says where the user gives a mapping.
pub(crate) fn load_with_advice(
    context: &Context,
    file: &Path,
    columns: &str,
    advice: &str,
) -> Result<LayoutDocument, Failure> {
    let document = LayoutDocument::read_mapped(file, columns).map_err(|error| {
        let Problem::OpenMapping(open) = &*error.problem else { return Failure::from(error) };
        let hint = format!("replace each ? and {advice}; {}", error.hint().unwrap_or_default());
        Failure::new(error.to_string()).hint(hint).with_field("open_mapping", open)
    })?;
    for warning in &document.warnings {
        context.output.warn(&format!("{}: {warning}", file.display()));
    }
    Ok(document)
}

fn summary(
    context: &Context,
    file: &Path,
    columns: &Columns,
    svg: bool,
) -> Result<Summary, Failure> {
    let document = load(context, file, columns.mapping())?;
    let layout = &document.layout;
    let zones = layout.zones.iter().map(|zone| match zone.kind {
        ZoneKind::Numbered => zone.name.clone(),
        ZoneKind::GeneralAdmission { capacity } => format!("{} ({capacity} places)", zone.name),
    });
    Ok(Summary {
        file: file.display().to_string(),
        name: layout.name.clone(),
        seats: layout.seat_count(),
        general_admission: layout.general_admission_capacity(),
        rows: layout.rows.len(),
        units: layout.units().len(),
        zones: zones.collect(),
        warnings: document.warnings.clone(),
        drawing: layout.render_text().trim_end().to_owned(),
        svg: svg.then(|| document.plan().to_svg()),
    })
}
