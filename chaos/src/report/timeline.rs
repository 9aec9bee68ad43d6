//! Draws faults, leaders, throughput and latency on a shared time axis.

use std::collections::BTreeMap;

use super::axis::{Axis, LEFT, WIDTH};
use super::buckets::{Bucket, Buckets, OUTCOMES};
use super::html::{Count, Esc};
use super::{ClusterEvents, FaultRecord, LeaderChange, Page};

/// Height of a labelled row.
const ROW: f64 = 20.0;

/// Approximate character width.
const LETTER: f64 = 6.5;

/// Height of a diagram.
const DIAGRAM: f64 = 120.0;

/// Vertical gap between charts.
const GAP: f64 = 34.0;

/// Shards that are drawn; all are in the table.
const MAX_SHARDS: u32 = 16;

/// Draws the timeline and equivalent tables.
pub(super) fn draw(html: &mut String, page: &Page<'_>) {
    if page.history.calls().is_empty() {
        return;
    }
    let buckets = Buckets::of(page.history);
    let axis = Axis { from_us: buckets.from_us, to_us: buckets.to_us() };
    let mut svg = String::new();
    let mut top = 4.0;
    let course = page.course;
    if let Some(course) = course {
        faults(&mut svg, &axis, course, &mut top);
        leaders(&mut svg, &axis, course, &mut top);
        found(&mut svg, &axis, course, &mut top);
    }
    throughput(&mut svg, &axis, &buckets, &mut top);
    latency(&mut svg, &axis, &buckets, &mut top);
    let height = top + 6.0;
    let mut shades = String::new();
    for (from_us, to_us) in
        course.into_iter().filter(|course| course.has_few_faults()).flat_map(times)
    {
        let x = axis.x(from_us);
        let end = axis.x(to_us);
        put!(
            shades,
            "<rect class=shade x={x:.1} y=0 width={:.1} height={height:.0} />",
            (end - x).max(1.0)
        );
    }
    html.push_str("<section>\n<h2>Timeline</h2>\n");
    let subject = match course {
        Some(course) if course.leaders.is_empty() => "Faults, calls",
        Some(_) => "Faults, leaders, calls",
        None => "Calls",
    };
    put!(
        html,
        "<p class=note>{subject} and latency on one time axis. The tables below have the \
         values.</p>\n\
         {LEGEND}<div class=scroll tabindex=0 role=region aria-label=Timeline>\n\
         <svg viewBox=\"0 0 {WIDTH:.0} {height:.0}\" role=img aria-label=\"{subject} and \
         latency over time; the next table has the same data\">\n\
         {PATTERNS}{shades}{svg}</svg>\n\
         </div>\n"
    );
    table(html, &buckets, course);
    html.push_str("</section>\n");
}

/// Fill patterns that are distinguishable without colour.
const PATTERNS: &str = "<defs><pattern id=hatch width=6 height=6 patternUnits=userSpaceOnUse \
    patternTransform=rotate(45)><rect width=6 height=6 class=s2 /><line x1=0 x2=0 y1=0 y2=6 \
    stroke=var(--ink) stroke-width=2 /></pattern><pattern id=dots width=5 height=5 \
    patternUnits=userSpaceOnUse><rect width=5 height=5 class=s3 /><circle cx=2 cy=2 r=1.2 \
    fill=var(--paper) /></pattern></defs>\n";

/// What fills and lines mean.
const LEGEND: &str = "<ul class=legend>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><rect width=20 height=10 class=s0 \
    /></svg>acknowledged</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><rect width=20 height=10 class=s1 \
    /></svg>refused</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><rect width=20 height=10 fill=url(#hatch) \
    /></svg>no answer</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><rect width=20 height=10 fill=url(#dots) \
    /></svg>failed</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><path d=\"M0 5H20\" class=p50 /></svg>p50 \
    latency</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><path d=\"M0 5H20\" class=p99 /></svg>p99 \
    latency</li>\n\
    <li><svg viewBox=\"0 0 20 10\" aria-hidden=true><path d=\"M0 5H20\" class=max /></svg>max \
    latency</li>\n\
    </ul>\n";

/// When faults began and ended, in microseconds.
fn times(course: &ClusterEvents) -> impl Iterator<Item = (u64, u64)> + '_ {
    course.faults.iter().filter_map(|fault| {
        let from_ms = fault.from_ms?;
        Some((from_ms * 1_000, fault.until_ms.max(from_ms) * 1_000))
    })
}

/// A name in the margin.
fn name(svg: &mut String, y: f64, text: &str) {
    let x = LEFT - 8.0;
    put!(svg, "<text x={x:.0} y={y:.0} text-anchor=end>{}</text>", Esc(text));
}

fn faults(svg: &mut String, axis: &Axis, course: &ClusterEvents, top: &mut f64) {
    let struck = course.faults.iter().filter_map(|fault| Some((fault, fault.from_ms?)));
    if !course.has_few_faults() {
        return kinds(svg, axis, struck, top);
    }
    for (fault, at_ms) in struck {
        let x = axis.x(at_ms * 1_000);
        let end = axis.x(fault.until_ms.max(at_ms) * 1_000);
        let width = (end - x).max(3.0);
        let wanted = 8.0 + LETTER * fault.met.len() as f64;
        // Within the bar, or else beside it.
        let (from, anchor) = match (width > wanted, end + wanted < WIDTH) {
            (true, _) => (x + 5.0, "start"),
            (false, true) => (x + width + 5.0, "start"),
            (false, false) => (x - 5.0, "end"),
        };
        name(svg, *top + 14.0, fault.fault);
        put!(
            svg,
            "<rect class=fault x={x:.1} y={:.0} width={width:.1} height={:.0} />\
             <text x={from:.1} y={:.0} text-anchor={anchor}>{}</text>",
            *top + 2.0,
            ROW - 4.0,
            *top + 14.0,
            Esc(&fault.met)
        );
        *top += ROW;
    }
    *top += 6.0;
}

/// Many faults: a row for each kind.
fn kinds<'a>(
    svg: &mut String,
    axis: &Axis,
    struck: impl Iterator<Item = (&'a FaultRecord, u64)>,
    top: &mut f64,
) {
    let mut rows: BTreeMap<&str, Vec<(&FaultRecord, u64)>> = BTreeMap::new();
    for (fault, at_ms) in struck {
        rows.entry(fault.fault).or_default().push((fault, at_ms));
    }
    for (kind, faults) in rows {
        name(svg, *top + 14.0, kind);
        for (fault, at_ms) in faults {
            let x = axis.x(at_ms * 1_000);
            let end = axis.x(fault.until_ms.max(at_ms) * 1_000);
            put!(
                svg,
                "<rect class=fault x={x:.1} y={:.0} width={:.1} height={:.0}><title>{}</title></rect>",
                *top + 2.0,
                (end - x).max(2.0),
                ROW - 4.0,
                Esc(&fault.target)
            );
        }
        *top += ROW;
    }
    *top += 6.0;
}

/// Marks the first violations.
fn found(svg: &mut String, axis: &Axis, course: &ClusterEvents, top: &mut f64) {
    if course.found_ms.is_empty() {
        return;
    }
    *top += 6.0;
    name(svg, *top + 14.0, "✗ first violations");
    for at_ms in &course.found_ms {
        let x = axis.x(at_ms * 1_000);
        put!(
            svg,
            "<line class=found x1={x:.1} x2={x:.1} y1={:.0} y2={:.0} />",
            *top + 1.0,
            *top + ROW - 1.0
        );
    }
    *top += ROW;
}

fn leaders(svg: &mut String, axis: &Axis, course: &ClusterEvents, top: &mut f64) {
    let shards = course.leaders.iter().map(|led| led.shard + 1).max().unwrap_or(0);
    for shard in 0..shards.min(MAX_SHARDS) {
        name(svg, *top + 14.0, &format!("shard {shard} leader"));
        let own: Vec<&LeaderChange> =
            course.leaders.iter().filter(|led| led.shard == shard).collect();
        for (place, led) in own.iter().enumerate() {
            let until_us = own.get(place + 1).map_or(axis.to_us, |next| next.at_ms * 1_000);
            let x = axis.x(led.at_ms * 1_000);
            let end = axis.x(until_us);
            let (class, label) = match led.node {
                Some(node) => (format!("n{}", node % 7), format!("node {node}")),
                None => ("none".to_owned(), "none".to_owned()),
            };
            let y = *top + 2.0;
            let width = (end - x).max(1.0);
            put!(
                svg,
                "<rect class={class} x={x:.1} y={y:.0} width={width:.1} \
                 height={:.0}><title>{label} from \
                 {:.1} s</title></rect>",
                ROW - 4.0,
                led.at_ms as f64 / 1_000.0
            );
            if width > 8.0 + LETTER * label.len() as f64 {
                put!(svg, "<text x={:.1} y={:.0}>{label}</text>", x + 5.0, *top + 14.0);
            }
        }
        *top += ROW;
    }
}

/// Calls per second, stacked by outcome.
fn throughput(svg: &mut String, axis: &Axis, buckets: &Buckets, top: &mut f64) {
    *top += GAP / 2.0;
    let peak = buckets.peak();
    let bottom = *top + DIAGRAM;
    name(svg, *top + 10.0, &format!("{peak:.0} calls/s"));
    name(svg, bottom, "0");
    for (place, bucket) in (0..).zip(&buckets.buckets) {
        let from_us = buckets.from_us + place * buckets.bucket_us;
        let x = axis.x(from_us);
        let end = axis.x(from_us + buckets.bucket_us);
        let mut y = bottom;
        for (outcome, &count) in bucket.counts.iter().enumerate() {
            let height = buckets.per_second(count) / peak * DIAGRAM;
            y -= height;
            if count > 0 {
                let fill = ["class=s0", "class=s1", "fill=url(#hatch)", "fill=url(#dots)"][outcome];
                let width = (end - x - 1.0).max(0.8);
                put!(svg, "<rect {fill} x={x:.1} y={y:.1} width={width:.1} height={height:.1} />");
            }
        }
    }
    axis.draw(svg, *top, bottom);
    *top = bottom + GAP;
}

/// Latency on a logarithmic scale.
fn latency(svg: &mut String, axis: &Axis, buckets: &Buckets, top: &mut f64) {
    let all = || buckets.buckets.iter();
    let longest = all().filter_map(|bucket| bucket.latency_ms(100)).fold(1.0, f64::max);
    let shortest =
        all().filter_map(|bucket| bucket.latency_ms(50)).fold(longest, f64::min).max(0.001);
    let low = shortest.log10().floor();
    let high = longest.log10().ceil();
    let high = if high > low { high } else { low + 1.0 };
    let bottom = *top + DIAGRAM;
    let y = |ms: f64| bottom - (ms.max(0.001).log10() - low) / (high - low) * DIAGRAM;
    let mut exponent = low;
    while exponent <= high {
        let at = y(10_f64.powf(exponent));
        name(svg, at + 4.0, &duration(10_f64.powf(exponent)));
        put!(svg, "<line class=grid x1={LEFT:.0} x2=985 y1={at:.1} y2={at:.1} />");
        exponent += 1.0;
    }
    for (class, percent) in [("max", 100), ("p99", 99), ("p50", 50)] {
        let mut path = String::new();
        let mut draws = false;
        for (place, bucket) in (0..).zip(&buckets.buckets) {
            let middle_us = buckets.from_us + place * buckets.bucket_us + buckets.bucket_us / 2;
            let Some(ms) = bucket.latency_ms(percent) else {
                draws = false;
                continue;
            };
            let verb = if draws { 'L' } else { 'M' };
            put!(path, "{verb}{:.1} {:.1}", axis.x(middle_us), y(ms));
            // Keep an isolated point visible.
            if !draws {
                path.push_str("h1");
            }
            draws = true;
        }
        put!(svg, "<path class={class} d=\"{path}\" />");
    }
    axis.draw(svg, *top, bottom);
    *top = bottom + GAP / 2.0;
}

/// A time in the unit that suits it.
fn duration(ms: f64) -> String {
    match ms {
        1_000.0.. => format!("{:.0} s", ms / 1_000.0),
        1.0.. => format!("{ms:.0} ms"),
        _ => format!("{:.0} µs", ms * 1_000.0),
    }
}

/// The timeline's data as tables.
fn table(html: &mut String, buckets: &Buckets, course: Option<&ClusterEvents>) {
    html.push_str(
        "<details>\n<summary>The timeline as tables</summary>\n<div class=scroll>\n<table>\n",
    );
    put!(html, "<caption>Calls and latency</caption>\n<tr><th scope=col class=r>from");
    for name in OUTCOMES.iter() {
        put!(html, "<th scope=col class=r>{name}");
    }
    html.push_str(
        "<th scope=col class=r>p50<th scope=col class=r>p99<th scope=col class=r>max</tr>\n",
    );
    for (place, bucket) in (0..).zip(&buckets.buckets) {
        let from_s = (buckets.from_us + place * buckets.bucket_us) / 1_000_000;
        put!(html, "<tr><td class=r>{from_s} s");
        for n in bucket.counts.iter() {
            put!(html, "<td class=r>{}", Count(*n));
        }
        for percent in [50, 99, 100] {
            put!(html, "<td class=r>{}", shown_ms(bucket, percent));
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</table>\n</div>\n");
    if let Some(course) = course {
        html.push_str(
            "<div class=scroll>\n<table>\n<caption>Leaders</caption>\n<tr><th \
                       scope=col class=r>from",
        );
        html.push_str("<th scope=col>shard<th scope=col>leader</tr>\n");
        for led in &course.leaders {
            let node = led.node.map_or("none".to_owned(), |node| format!("node {node}"));
            let at_s = led.at_ms as f64 / 1_000.0;
            let shard = led.shard;
            put!(html, "<tr><td class=r>{at_s:.1} s<td>shard {shard}<td>{node}</tr>");
        }
        html.push_str("</table>\n</div>\n");
    }
    html.push_str("</details>\n");
}

fn shown_ms(bucket: &Bucket, percent: usize) -> String {
    bucket.latency_ms(percent).map_or("–".to_owned(), |ms| format!("{ms:.1} ms"))
}
