// The Iceberg table of a topic.
/** @import { Context } from './page.js' */
import { h } from './dom.js';
import { ago, bytes, number } from './format.js';
import { manualLink } from './manual-link.js';
import { empty, link, poll, table } from './page.js';

/** @typedef {{connector: string, state: string, problems?: string, lag: number | null}} TableTask */
/**
 * @typedef {object} IcebergTable
 * @property {string} name
 * @property {string[]} topics
 * @property {string} [catalog] The URL of an external catalog, which has the table's size and time.
 * @property {string} location Empty until the table exists.
 * @property {number} rows
 * @property {number} bytes
 * @property {number} updatedMs
 * @property {number} missingOffsets
 * @property {TableTask} [task]
 */

/** @param {Context} c @param {string} topic */
export function topicTables(c, topic) {
  const { box } = poll(c, () => c.get('/connect/tables'), (/** @type {IcebergTable[]} */ all) => {
    const tables = all.filter((t) => t.topics.includes(topic));
    if (!tables.length) return empty('The topic has no table. To create one, set moldau.table.enable=true.');
    const head = [
      'Table', { text: 'Rows', class: 'num' }, { text: 'Size', class: 'num hide-s' },
      { text: 'Lag (messages)', class: 'num' }, { text: 'Updated', class: 'hide-s' },
    ];
    return [tables.map(problems), table(head, tables.map((t) => row(c, t)), { label: 'Iceberg tables' })];
  });
  return [
    h('div', { class: 'stack' }, box),
    h('p', null, manualLink(c, 'Manual: query the table with DuckDB or Python', 'query-a-topic-as-an-iceberg-table')),
  ];
}

/** @param {IcebergTable} t */
function problems(t) {
  const lines = t.task?.problems?.split('\n') ?? [];
  if (t.missingOffsets) lines.push(`Offsets that ${t.name} has missed: ${number(t.missingOffsets)}.`);
  return lines.map((line) => h('p', { class: 'note wrap' }, line));
}

/** @param {Context} c @param {IcebergTable} t */
function row(c, t) {
  const { task } = t;
  const color = task?.state === 'RUNNING' ? 'on' : task?.state === 'FAILED' ? 'bad' : 'warn';
  const state = task
    && h('a', { class: `tag ${color}`, href: link(c, 'connectors', task.connector) }, task.state.toLowerCase());
  const name = [h('b', { class: 'wrap' }, t.name), ' ', state];
  const lag = typeof task?.lag === 'number' ? number(task.lag) : '';
  if (t.catalog) return [name, '', '', lag, `in ${t.catalog}`];
  return [name, number(t.rows), bytes(t.bytes), lag, t.location ? ago(t.updatedMs) : 'not created yet'];
}
