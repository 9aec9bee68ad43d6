//! Renders results as Markdown or as a self-contained HTML page.
//!
//! * [`markdown()`] and [`page()`] are pure functions that present the same data.
//! * `sections` groups rows and finds peaks; `tables` and `text` hold the shared content.
//! * `curves`, `bars` and `summary` draw the page's charts, styled by `series`.

#[macro_use]
mod html;
mod bars;
mod curves;
mod format;
mod growth;
mod markdown;
mod page;
mod scale;
mod sections;
mod series;
mod summary;
mod tables;
mod text;

#[cfg(test)]
mod fixtures;

pub use markdown::markdown;
pub use page::page;
