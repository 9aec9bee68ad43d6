// Cells of a seat list that do not name one seat: ranges, lists, dates and totals.

import { checkRange, type Source } from "./error.js";
import { MAX_PLACES_PER_ROW } from "./limits.js";

const TO = " *(?:\\.\\.|[-–—]| to ) *";
const NUMBERS = new RegExp(`^(\\d{1,9})${TO}(\\d{1,9})$`);
const LETTERS = new RegExp(`^(?:[A-Z]${TO}[A-Z]|[a-z]${TO}[a-z])$`);
const LIST_SEPARATOR = /[-–—/&+,; \u00a0]/;
const CONJUNCTION = /^(?:to|thru|through|and|bis|und)$/i;
/** A spreadsheet turns `1-12` into a date such as `12-Jan`. */
const MONTH = /^(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|mrz|mai|okt|dez)$/i;
const TOTAL =
  /^(?:total|totals|subtotal|sum|summe|zwischensumme|gesamt|gesamtsumme|totale|totaal)$/i;

/** Whether the last word of a cell, apart from `seats`, announces a total. */
export function isTotal(cell: string): boolean {
  const words = cell.match(/[a-z]+/gi)?.filter((word) => word.toLowerCase() !== "seats");
  return TOTAL.test(words?.at(-1) ?? "");
}

export function checkRow(at: Source, cell: string): void {
  const why = "looks like several rows or a date; expected one row per line";
  if (namesSeveral(cell)) throw at.error(`row ${JSON.stringify(cell)} ${why}`);
}

/** The labels of the seats that a cell names. */
export function seatsOf(at: Source, cell: string): string[] {
  const [, from, to] = NUMBERS.exec(cell) ?? [];
  if (from !== undefined && to !== undefined) {
    const [first, last] = [Number(from), Number(to)];
    checkRange(at, "seats in the range", Math.abs(last - first) + 1, MAX_PLACES_PER_ROW);
    const width = (first <= last ? from : to).length;
    return inclusive(first, last).map((value) => String(value).padStart(width, "0"));
  }
  if (LETTERS.test(cell)) {
    const codes = inclusive(cell.charCodeAt(0), cell.charCodeAt(cell.length - 1));
    return codes.map((code) => String.fromCharCode(code));
  }
  const why = "looks like a list or a date; expected one seat, or a range such as 1-12 or A-F";
  if (namesSeveral(cell)) throw at.error(`seat ${JSON.stringify(cell)} ${why}`);
  return [cell];
}

function inclusive(first: number, last: number): number[] {
  const step = Math.sign(last - first);
  return Array.from({ length: Math.abs(last - first) + 1 }, (_, index) => first + index * step);
}

/** Whether two neighbouring parts are numbers or a date, or all parts are single letters. */
function namesSeveral(cell: string): boolean {
  // One dot may be a decimal point.
  const text = cell.indexOf(".") === cell.lastIndexOf(".") ? cell : cell.replaceAll(".", " ");
  const parts = text.split(LIST_SEPARATOR).filter((part) => part !== "" && !CONJUNCTION.test(part));
  const numeric = parts.map((part) => /\d/.test(part) || MONTH.test(part));
  if (numeric.some((isNumeric, index) => isNumeric && numeric[index + 1])) return true;
  return parts.length > 1 && parts.every((part) => /^[a-z]$/i.test(part));
}
