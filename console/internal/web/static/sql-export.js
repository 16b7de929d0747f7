// Writes the result of a SQL statement as a file. Cells stay text, so no number is rounded.
/** @import { SqlRow } from './types.js' */
import { h } from './dom.js';

/** @typedef {{columns: string[], types: string[], rows: SqlRow[]}} Result */

const revokeAfterMs = 60_000;
const plainNumber = /^-?\d+(\.\d+)?([eE][+-]?\d+)?$/;

/**
 * Quotes a cell, and puts an apostrophe before each formula. In some locales, a spreadsheet ignores
 * the quotes and starts a new cell after a semicolon, a tab or a line break.
 * @param {string | null} text
 */
function csvCell(text) {
  if (text === null || plainNumber.test(text)) return text ?? '';
  const guarded = text.replace(/[^;\t\r\n]+/g, (piece) => (/^[\s"]*[=+\-@]/.test(piece) ? "'" + piece : piece));
  return `"${/^[\t\r]/.test(text) ? "'" : ''}${guarded.replaceAll('"', '""')}"`;
}

/**
 * Returns CSV with a byte order mark, without which spreadsheets do not detect UTF-8.
 * @param {Result} result
 */
export const toCSV = ({ columns, rows }) => '\ufeff' + [columns, ...rows].map((cells) => cells.map(csvCell).join(',') + '\r\n').join('');

/** @param {string} [type] */
export const isNumeric = (type = '') => /^(INTEGER|BIGINT|DOUBLE|DECIMAL)/.test(type);

/** @param {string | null} text @param {string} [type] */
function jsonValue(text, type = '') {
  const isJSON = text !== null && (/^(BOOLEAN|ARRAY|MAP|STRUCT)/.test(type) || (isNumeric(type) && plainNumber.test(text)));
  return isJSON ? text : JSON.stringify(text);
}

/**
 * Returns a JSON array with an object for each row. A repeated column name gets its position as a suffix.
 * @param {Result} result
 */
export function toJSON({ columns, types, rows }) {
  const names = columns.map((name, i) => JSON.stringify(columns.indexOf(name) < i ? `${name} (${i + 1})` : name));
  return `[${rows.map((cells) => `\n{${cells.map((cell, i) => `${names[i]}:${jsonValue(cell, types[i])}`).join(',')}}`).join(',')}\n]\n`;
}

/** @param {string} name @param {string} type @param {string} text */
export function download(name, type, text) {
  const href = URL.createObjectURL(new Blob([text], { type }));
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), revokeAfterMs);
}
