// Reads CSV. A quote has a meaning only at the start of a cell, and records may differ in length.

export interface CsvRecord {
  /** The number of line feeds before the record. */
  linesBefore: number;
  cells: string[];
  source: string;
}

/** Skips empty lines. `delimiter` is a comma, semicolon or tab. */
export function* records(text: string, delimiter: string): Generator<CsvRecord, void> {
  const unquoted = new RegExp(`[^${delimiter}\r\n]*`, "y");
  let [at, counted, linesBefore] = [0, 0, 0];
  const readQuoted = (): string => {
    const start = at + 1;
    let end = text.indexOf('"', start);
    while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2);
    if (end < 0) end = text.length;
    at = Math.min(end + 1, text.length);
    return text.slice(start, end).replaceAll('""', '"');
  };
  const readCell = (): string => {
    const quoted = text[at] === '"' ? readQuoted() : "";
    unquoted.lastIndex = at;
    const [rest] = unquoted.exec(text)!;
    at += rest.length;
    return quoted + rest;
  };
  for (; at < text.length; at++) {
    if (text[at] === "\r" || text[at] === "\n") continue;
    for (; counted < at; counted++) if (text[counted] === "\n") linesBefore++;
    const cells = [readCell()];
    while (text[at] === delimiter) {
      at++;
      cells.push(readCell());
    }
    yield { linesBefore, cells, source: text.slice(counted, at) };
  }
}
