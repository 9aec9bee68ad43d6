// Lists of dates as people type or paste them.

const DAY = String.raw`(?<day>\d\d?)(?:st|nd|rd|th|\.)?`;
const NAME = String.raw`(?<name>\p{L}{3,})\.?`;
const YEAR = String.raw`(?<year>\d{4}|\d\d)`;
const SPELLINGS = [
  String.raw`(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)`,
  String.raw`(?<year>20\d\d)(?<month>\d\d)(?<day>\d\d)`,
  String.raw`(?<day>\d\d?)\. ?(?<month>\d\d?)\.(?: (?=\d{4}))?${YEAR}`,
  String.raw`(?<first>\d\d?)[-/](?<second>\d\d?)(?:/|-(?=\d{4}))${YEAR}`,
  String.raw`${DAY}[ -]?${NAME}(?:-|,? (?=\d{4}))${YEAR}`,
  String.raw`${NAME} ${DAY},? (?<year>\d{4})`,
].map((source) => new RegExp(`^(?<text>${source})(?:[ ,;]+|$)`, "u"));

/**
 * Refuses a date whose day and month could be swapped, such as 01/02/2030.
 * @param {string} typed Dates separated by commas, semicolons or spaces.
 * @returns {string[]} YYYY-MM-DD, in order.
 */
export function readDates(typed) {
  /** @type {Set<string>} */
  const dates = new Set();
  let rest = typed
    .normalize("NFKC")
    .replace(/\s+/g, " ")
    .replace(/^[ ,;]+/, "");
  while (rest) {
    const match = SPELLINGS.map((spelling) => spelling.exec(rest)).find(Boolean);
    if (!match?.groups) {
      throw new Error(`“${rest.split(/[,;]/)[0]}” is not a date such as 2030-12-25 or 25.12.2030.`);
    }
    dates.add(dateOf(match.groups));
    rest = rest.slice(match[0].length);
  }
  return [...dates].sort();
}

/** @param {Record<string, string>} parts */
function dateOf({ text, year, month, day, name, first, second }) {
  /** @param {...string} monthAndDay */
  const iso = (...monthAndDay) =>
    [year.padStart(4, "20"), ...monthAndDay.map((part) => part.padStart(2, "0"))].join("-");
  const readings = first
    ? [iso(second, first), iso(first, second)]
    : [iso(name ? `${monthNumber(name)}` : month, day)];
  const real = [...new Set(readings)].filter((it) => new Date(it).toJSON()?.startsWith(it));
  if (real.length === 0) throw new Error(`“${text}” is not a day of the calendar.`);
  if (real.length > 1) throw new Error(`“${text}” is ambiguous; write ${real.join(" or ")}.`);
  return real[0];
}

/** In English, German or the browser's language; 0 if unknown. @param {string} name */
function monthNumber(name) {
  const months = Array.from({ length: 12 }, (_, index) => new Date(2000, index));
  const found = months.filter((date) =>
    ["en", "de", navigator.language].some((locale) =>
      date.toLocaleString(locale, { month: "long" }).toLowerCase().startsWith(name.toLowerCase()),
    ),
  );
  return found.length === 1 ? found[0].getMonth() + 1 : 0;
}
