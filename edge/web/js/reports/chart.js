// A bar chart. It is made of elements rather than an image, so its text keeps its size on a phone.

import { h } from "../ui/dom.js";

const MAX_LABELS = 4;

/**
 * @param {string} title
 * @param {{label: string, value: number | null}[]} bars
 * @param {(value: number) => string} format
 * @param {number} [full] The top of the scale, if it is fixed.
 */
export function barChart(title, bars, format, full) {
  const values = bars.map(({ value }) => value ?? 0);
  const ticks = scale(Math.min(0, ...values), Math.max(full ?? 0, ...values), full);
  const [low, high] = [ticks[0], ticks[ticks.length - 1]];
  /** @param {number} length */
  const percent = (length) => `${(100 * length) / (high - low)}%`;
  const columns = bars.map(({ label, value }) => {
    const bar = h("span", { class: (value ?? 0) < 0 && "negative" });
    bar.style.bottom = percent(Math.min(value ?? 0, 0) - low);
    bar.style.height = percent(Math.abs(value ?? 0));
    return h("div", { title: `${label}: ${value === null ? "no data" : format(value)}` }, bar);
  });
  const peak = bars[values.indexOf(Math.max(...values))];
  const summary = peak.value ? `Highest: ${format(peak.value)} on ${peak.label}.` : "No data.";
  const axis = ticks.map((tick) => h("span", {}, format(tick)));
  const chart = h(
    "div",
    { class: "chart", role: "img", "aria-label": `${title}. ${summary}` },
    h("div", "chart-axis", ...axis),
    h("div", "chart-plot", h("div", "chart-grid", ...ticks.map(() => h("span"))), ...columns),
    h("div", "chart-labels", ...labels(bars)),
  );
  return h("section", "card stack", h("h2", {}, title), chart);
}

/**
 * Round values from `low` or below to `high` or above. They are whole unless the scale is fixed.
 * @param {number} low
 * @param {number} high
 * @param {number} [full]
 */
function scale(low, high, full) {
  const rough = Math.max((high - low) / 4, 1);
  const magnitude = 10 ** Math.floor(Math.log10(rough));
  const round = [1, 2, 5, 10].map((factor) => factor * magnitude).find((step) => step >= rough);
  const step = full ? full / 4 : (round ?? rough);
  const first = Math.floor(low / step);
  const length = Math.max(Math.ceil(high / step) - first, 1) + 1;
  return Array.from({ length }, (_, index) => (first + index) * step);
}

/**
 * Each label is centred below its bar.
 * @param {{label: string}[]} bars
 */
function labels(bars) {
  const every = Math.ceil(bars.length / MAX_LABELS);
  return bars.map(({ label }, index) =>
    h("div", {}, index % every === Math.floor((every - 1) / 2) && h("span", {}, label)),
  );
}
