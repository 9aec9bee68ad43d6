// What the report pages share: tabs, the choice of days, and downloads.

import { download } from "../console/api.js";
import { consolePage, select, tabs } from "../console/ui.js";
import { h } from "../ui/dom.js";
import { FormError } from "../ui/errors.js";
import { field, form, submitButton } from "../ui/form.js";
import { datePart } from "../ui/format.js";

/** @import { Schema } from "#api" */
/** @import { ConsoleContext } from "../console/frame.js" */
/** @import { Child } from "../ui/dom.js" */
/** @import { Words } from "./words.js" */

/** @typedef {{from: string, to: string, by?: string}} Range */
/** @typedef {Schema<"Period">} Period */
/** @typedef {ConsoleContext & {words: Words}} ReportContext */

const DAY_MS = 86_400_000;

/** @param {Words} words */
function tabsIn({ one, group, load }) {
  return [
    { label: "Sales", path: "/reports" },
    { label: `By ${one.toLowerCase()}`, path: "/reports/shows" },
    { label: `By ${group.toLowerCase()}`, path: "/reports/routes" },
    { label: load, path: "/reports/load" },
  ];
}

/**
 * The range in the address, or else the given days counted from today.
 * @param {ConsoleContext} context
 * @param {number} first
 * @param {number} last
 * @returns {Range}
 */
export function rangeOf({ query, org }, first, last) {
  const today = new Date().toLocaleDateString("sv", { timeZone: org.time_zone });
  /** @param {number} days */
  const date = (days) => new Date(Date.parse(today) + days * DAY_MS).toISOString().slice(0, 10);
  return {
    from: query.get("from") ?? date(first),
    to: query.get("to") ?? date(last),
    by: query.get("by") ?? "day",
  };
}

/**
 * @param {ReportContext} context
 * @param {string} path
 * @param {Range} range
 * @param {...Child} children
 */
export function reportPage({ org, words }, path, range, ...children) {
  const links = tabsIn(words).map((tab) => ({
    label: tab.label,
    href: `#/console${tab.path}`,
    current: tab.path === path,
  }));
  const intro = `Days and hours are in the ${org.time_zone.replaceAll("_", " ")} time zone.`;
  return consolePage(
    "Reports",
    { intro },
    tabs("Reports", links),
    rangeForm(path, range),
    ...children,
  );
}

/** @param {string} path @param {Range} range */
function rangeForm(path, { from, to, by }) {
  /** @param {Record<string, string>} values */
  const show = (values) => {
    const days = (Date.parse(values.to) - Date.parse(values.from)) / DAY_MS + 1;
    const most = values.by === "hour" ? 31 : 366;
    if (days < 1)
      throw new FormError("The last day must not be before the first.", { field: "to" });
    if (days > most) {
      const reason = `A report by ${values.by ?? "day"} covers at most ${most} days.`;
      throw new FormError(reason, { field: "to" });
    }
    // The time makes the address differ, so that the same range is loaded again.
    location.hash = `/console${path}?${new URLSearchParams({ ...values, at: `${Date.now()}` })}`;
  };
  const date = { type: "date", required: true, min: "2000-01-01", max: "2999-12-31" };
  const intervals = [
    { value: "day", label: "Day" },
    { value: "hour", label: "Hour" },
  ];
  return form(
    show,
    h(
      "div",
      "report-range",
      field("First day", { ...date, name: "from", value: from }),
      field("Last day", { ...date, name: "to", value: to }),
      by && select("Group by", { name: "by", value: by }, intervals),
      submitButton("Show"),
    ),
  );
}

/**
 * @param {string} title
 * @param {"sales" | "shows" | "routes" | "load" | "legs"} report
 * @param {Range} range
 * @param {...Child} children
 */
export function tablePanel(title, report, range, ...children) {
  const path = /** @type {const} */ (
    `/operator/reports/${report}.csv?${new URLSearchParams(range)}`
  );
  const save = () => download(path, `${report}-${range.from}-${range.to}.csv`);
  const button = submitButton("Download CSV", "secondary");
  button.setAttribute("aria-label", `Download CSV: ${title}`);
  const heading = h("div", "spread report-heading", h("h2", {}, title), form(save, button));
  return h("section", "card stack", heading, ...children);
}

/** @param {Period} period @param {Range} range @param {string} timeZone */
export function periodLabel({ period, starts_at }, { by }, timeZone) {
  const day = datePart(starts_at, { day: "numeric", month: "short" }, timeZone);
  return by === "hour" ? `${day}, ${period.slice(11, 16)}` : day;
}

/** @param {number | null} fraction */
export function percent(fraction) {
  return fraction === null ? "–" : `${Math.round(fraction * 1000) / 10}%`;
}
