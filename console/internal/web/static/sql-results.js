// The table that shows the rows of a SQL statement while they arrive.
/** @import { SqlRow, SqlTable } from './types.js' */
import { button, h, render } from './dom.js';
import { count, number, time } from './format.js';
import { download, isNumeric, toCSV, toJSON } from './sql-export.js';
import { afterClick, hasSelection } from './still.js';

const shownMax = 1000, cellCharactersMax = 2000, unwrappedMax = 32, redrawMs = 200;
const keptMax = 100_000, liveKeptMax = 10_000, keptCharactersMax = 50_000_000; // The limits of an export.

/**
 * Creates a table. A query that ends shows its first rows. A push query shows its latest rows first, or
 * updates each row in place if the rows have a key.
 * @param {SqlTable} table
 */
export function resultTable({ columns, types = [], live, keyed, key = [] }) {
  /** @type {Map<string | number, {cells: SqlRow, deleted: boolean, size: number}>} */
  const rows = new Map();
  const isTime = columns.map((name, i) => types[i] === 'BIGINT' && /(^|_)WINDOW_?(START|END)$/i.test(name));
  const classes = columns.map((_, i) => (isNumeric(types[i]) && !isTime[i] ? 'num' : null));
  const body = h('tbody'), summary = h('small', { class: 'grow' }), which = live ? 'latest' : 'first';
  let received = 0, characters = 0, timer = 0, dropped = false, ended = false;
  /** @param {string | null} cell @param {number} i @param {boolean} deleted */
  const content = (cell, i, deleted) => {
    if (cell === null) return h('span', { class: 'muted' }, deleted ? 'deleted' : 'NULL');
    if (isTime[i] && Number.isSafeInteger(Number(cell))) return h('span', { title: cell }, time(Number(cell)));
    return cell.length > cellCharactersMax ? cell.slice(0, cellCharactersMax) + '…' : cell;
  };
  /** @param {{cells: SqlRow, deleted: boolean}} of */
  const row = ({ cells, deleted }) => h('tr', null, cells.map((cell, i) => (
    h('td', { class: classes[i] ?? ((cell?.length ?? 0) > unwrappedMax ? 'long' : null) },
      content(cell, i, deleted)))));
  /** @returns {number} */
  const drawSoon = () => (timer ||= setTimeout(() => afterClick().then(draw), redrawMs));
  const draw = () => {
    timer = 0;
    const scrolledDown = live && !keyed && scroller.scrollTop > 0; // New rows would move the visible ones.
    const paused = !ended && (scrolledDown || hasSelection(body));
    if (paused) drawSoon();
    const shown = live ? [...rows.values()].slice(-shownMax) : [...rows.values()].slice(0, shownMax);
    if (live && !keyed) shown.reverse();
    if (!paused) render(body, shown.map(row));
    const total = keyed ? `${count(rows.size, 'row')}, ${count(received, 'update')}` : count(received, 'row');
    render(summary, live && !ended && [h('span', { class: 'tag on' }, 'Live'), ' '], total,
      paused && '; paused while you read',
      dropped || rows.size > shownMax ? `; showing the ${which} ${number(shown.length)}` : '', dropped ? `; an export has only the ${which} ${number(rows.size)}` : '');
  };
  /** @param {string | number} id */
  const remove = (id) => {
    characters -= rows.get(id)?.size ?? 0;
    rows.delete(id);
  };
  const result = () => {
    const all = [...rows.values()];
    if (!all.some((row) => row.deleted)) return { columns, types, rows: all.map((row) => row.cells) };
    return { columns: [...columns, '(deleted)'], types: [...types, 'BOOLEAN'], rows: all.map((row) => [...row.cells, String(row.deleted)]) };
  };
  const fileName = () => (dropped ? `result-${which}-${rows.size}` : 'result');
  const head = columns.map((name, i) => h('th', { scope: 'col', class: classes[i], title: types[i] }, name));
  const scroller = h('div', { class: 'table', tabindex: 0, role: 'region', 'aria-label': 'Result' },
    h('table', { class: 'mono' }, h('thead', null, h('tr', null, head)), body));
  const table = {
    box: h('div', null, h('div', { class: 'sql-summary' }, summary, // Below the table, new rows would move the buttons.
      button('Export as CSV', () => download(fileName() + '.csv', 'text/csv', toCSV(result())), { class: 'plain' }),
      button('Export as JSON', () => download(fileName() + '.json', 'application/json', toJSON(result())),
        { class: 'plain' })),
    scroller),
    /** @param {SqlRow} cells @param {boolean} deleted */
    add(cells, deleted) {
      const id = keyed ? JSON.stringify(key.map((i) => cells[i])) : received;
      received++;
      drawSoon();
      if (keyed && deleted) return remove(id);
      if (dropped && !live && !rows.has(id)) return;
      const size = cells.reduce((n, cell) => n + 1 + (cell?.length ?? 0), 0);
      characters += size - (rows.get(id)?.size ?? 0);
      rows.set(id, { cells, deleted, size });
      while (rows.has(id) && (rows.size > (live ? liveKeptMax : keptMax) || characters > keptCharactersMax)) {
        dropped = true;
        remove(live ? rows.keys().next().value ?? id : id);
      }
    },
    end() {
      clearTimeout(timer);
      ended = true;
      draw();
    },
  };
  draw();
  return table;
}
