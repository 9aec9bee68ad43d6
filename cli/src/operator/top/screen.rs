//! The full-screen view.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use ratatui::Frame;
use ratatui::crossterm::event::{self, Event, KeyCode, KeyEvent, KeyModifiers};
use ratatui::layout::Constraint::{Fill, Length};
use ratatui::layout::{Layout, Rect};
use ratatui::style::Style;
use ratatui::text::Line;
use ratatui::widgets::{self, Block, RenderDirection, Sparkline, Table};
use tokio::sync::mpsc;

use super::Sampler;
use super::sample::Sample;
use super::tables::{NODE_HEADER, Row, SHARD_HEADER, TRIP_HEADER};
use crate::base::escape;
use crate::base::failure::Failure;

/// Samples in the graph, enough for a wide terminal.
const HISTORY: usize = 400;

/// How soon the input thread notices that the view has closed.
const INPUT_POLL: Duration = Duration::from_millis(50);

/// Narrower terminals show the hot trips below the shards.
const SIDE_BY_SIDE_COLUMNS: u16 = 110;

/// Lines of a table that are not rows: two borders and the header.
const TABLE_FRAME: usize = 3;

/// Restores the terminal when dropped, also if a signal cancels the command.
struct Restore;

impl Drop for Restore {
    fn drop(&mut self) {
        ratatui::restore();
    }
}

pub(super) async fn run(sampler: Sampler) -> Result<(), Failure> {
    let _restore = Restore;
    let mut terminal = ratatui::try_init()?;
    let mut samples = pin!(futures::stream::unfold(sampler, |mut sampler| async move {
        Some((sampler.next().await, sampler))
    }));
    let mut events = read_events();
    let mut view = View::default();
    loop {
        terminal.draw(|frame| view.draw(frame))?;
        tokio::select! {
            Some(sample) = samples.next() => view.update(sample),
            event = events.recv() => match event.transpose()? {
                Some(Event::Key(key)) if view.press(key) => {}
                Some(Event::Key(_)) | None => return Ok(()),
                Some(_) => {}
            },
        }
    }
}

fn read_events() -> mpsc::Receiver<io::Result<Event>> {
    let (sender, events) = mpsc::channel(16);
    tokio::task::spawn_blocking(move || {
        while !sender.is_closed() {
            let event = event::poll(INPUT_POLL).and_then(|due| due.then(event::read).transpose());
            if let Some(event) = event.transpose() {
                // A closed channel ends the loop.
                let _ = sender.blocking_send(event);
            }
        }
    });
    events
}

#[derive(Default)]
struct View {
    sample: Option<Sample>,
    /// Commands per second, newest first.
    history: VecDeque<u64>,
    /// Shard rows scrolled out at the top.
    scroll: usize,
    busiest_first: bool,
}

impl View {
    fn update(&mut self, sample: Sample) {
        self.history.push_front(sample.rates.total().ceil() as u64);
        self.history.truncate(HISTORY);
        self.sample = Some(sample);
    }

    /// Handles a key. Returns `false` to quit.
    fn press(&mut self, key: KeyEvent) -> bool {
        match key.code {
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => return false,
            KeyCode::Char('q') | KeyCode::Esc => return false,
            KeyCode::Char('s') => {
                self.busiest_first = !self.busiest_first;
                self.scroll = 0;
            }
            KeyCode::Down | KeyCode::Char('j') => self.scroll += 1,
            KeyCode::Up | KeyCode::Char('k') => self.scroll = self.scroll.saturating_sub(1),
            KeyCode::PageDown => self.scroll += 10,
            KeyCode::PageUp => self.scroll = self.scroll.saturating_sub(10),
            _ => {}
        }
        true
    }

    fn draw(&mut self, frame: &mut Frame<'_>) {
        let area = frame.area();
        let Some(sample) = &self.sample else { return frame.render_widget("measuring…", area) };
        let height = |rows: usize| (rows + TABLE_FRAME).min(usize::from(area.height / 3)) as u16;
        let graph_height = if area.height < 30 { 3 } else { 6 };
        let heights = [1, graph_height, height(sample.nodes.len())].map(Length);
        let [summary, graph, nodes, rest, keys] =
            Layout::vertical([heights[0], heights[1], heights[2], Fill(1), Length(1)]).areas(area);
        let [shards, trips] = if area.width >= SIDE_BY_SIDE_COLUMNS {
            Layout::horizontal([Length(72), Fill(1)]).areas(rest)
        } else {
            let rows = sample.hot_trips.len().min(usize::from(rest.height / 4));
            Layout::vertical([Fill(1), Length(height(rows))]).areas(rest)
        };

        frame.render_widget(Line::styled(sample.summary(), Style::new().bold()), summary);
        self.draw_graph(frame, graph);
        let spacing = if area.width >= SIDE_BY_SIDE_COLUMNS { 2 } else { 1 };
        let node_table = table(" Nodes ", NODE_HEADER, sample.node_rows());
        frame.render_widget(node_table.column_spacing(spacing), nodes);
        let mut rows = sample.shard_rows(self.busiest_first);
        let count = rows.len();
        let visible = usize::from(shards.height).saturating_sub(TABLE_FRAME);
        self.scroll = self.scroll.min(count.saturating_sub(visible));
        let title = format!(" Shards ({count}) ");
        frame.render_widget(table(&title, SHARD_HEADER, rows.split_off(self.scroll)), shards);
        frame.render_widget(table(" Hot trips ", TRIP_HEADER, sample.trip_rows()), trips);
        let order = if self.busiest_first { "number" } else { "rate" };
        let help = format!("q quit   ↑↓ scroll shards   s sort shards by {order}");
        frame.render_widget(Line::styled(help, Style::new().dim()), keys);
    }

    fn draw_graph(&self, frame: &mut Frame<'_>, area: Rect) {
        let shown = Vec::from_iter(self.history.iter().copied().take(area.width.into()));
        let title = format!(" Commands per second (peak {}) ", shown.iter().max().unwrap_or(&0));
        let graph = Sparkline::default().data(shown).direction(RenderDirection::RightToLeft);
        let block = Block::bordered().title(title).style(Style::reset());
        frame.render_widget(graph.style(Style::new().cyan()).block(block), area);
    }
}

/// Sizes each column to its content. The last one takes the remaining width.
fn table<'a, const N: usize>(title: &'a str, header: [&'a str; N], rows: Vec<Row<N>>) -> Table<'a> {
    let widths: [_; N] = std::array::from_fn(|column| {
        let widest = rows.iter().map(|(cells, _)| cells[column].len()).max().unwrap_or(0);
        if column + 1 == N { Fill(1) } else { Length(widest.max(header[column].len()) as u16) }
    });
    let rows = rows.into_iter().map(|(cells, needs_attention)| {
        let style = if needs_attention { Style::new().red() } else { Style::new() };
        widgets::Row::new(cells.map(|cell| escape::inline(&cell))).style(style)
    });
    Table::new(rows, widths)
        .column_spacing(2)
        .header(widgets::Row::new(header).style(Style::new().bold()))
        .block(Block::bordered().title(title))
}

#[cfg(test)]
mod tests {
    use ratatui::Terminal;
    use ratatui::backend::TestBackend;

    use super::*;
    use crate::operator::top::sample::tests::counters;

    fn render(view: &mut View, width: u16, height: u16) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| view.draw(frame)).unwrap();
        terminal.backend().to_string()
    }

    #[test]
    fn the_view_fits_any_size_and_escapes_trip_ids() {
        let mut view = View::default();
        view.update(Sample::between(&counters(1_000, 500), &counters(3_000, 700)));
        for (width, height) in [(80, 24), (160, 50)] {
            assert!(view.press(KeyCode::PageDown.into()));
            let screen = render(&mut view, width, height);
            for text in ["100 ok/s", "down", "none", "0.8 ms", "a\\u{1b}[2J"] {
                assert!(screen.contains(text), "{text} is missing in\n{screen}");
            }
        }
        assert!(render(&mut view, 3, 2).len() < 100);
        assert!(!view.press(KeyCode::Char('q').into()));
    }
}
