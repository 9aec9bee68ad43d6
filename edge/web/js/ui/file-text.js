// Reads an uploaded text file in the encodings that spreadsheets save.

/** The code pages in which Windows saves plain CSV files, by language. */
const CODE_PAGES = /** @type {const} */ ([
  [/^(cs|hr|hu|pl|ro|sk|sl|sq)\b/, "windows-1250"],
  [/^(be|bg|mk|ru|sr|uk)\b/, "windows-1251"],
  [/^el\b/, "windows-1253"],
  [/^tr\b/, "windows-1254"],
  [/^he\b/, "windows-1255"],
  [/^(ar|fa|ur)\b/, "windows-1256"],
  [/^(et|lt|lv)\b/, "windows-1257"],
  [/^vi\b/, "windows-1258"],
  [/^th\b/, "windows-874"],
  [/^ja\b/, "shift_jis"],
  [/^ko\b/, "euc-kr"],
  [/^zh-(TW|HK|Hant)\b/, "big5"],
  [/^zh\b/, "gbk"],
]);

/** UTF-16 with a byte order mark, UTF-8, or else the code page of the browser's language.
 * @param {Blob} file */
export async function readText(file) {
  const text = decode(new Uint8Array(await file.arrayBuffer()));
  if (text.includes("\0")) {
    throw new Error("This is not a text file. In a spreadsheet, use Save as CSV.");
  }
  return text;
}

/** @param {Uint8Array} bytes */
function decode(bytes) {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder("utf-16le").decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder("utf-16be").decode(bytes);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    const local = CODE_PAGES.find(([languages]) => languages.test(navigator.language));
    return new TextDecoder(local?.[1] ?? "windows-1252").decode(bytes);
  }
}
