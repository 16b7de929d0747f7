// The table of a schema's fields.
/** @import { Context } from './page.js' */
/** @import { SchemaField } from './types.js' */
import { query } from './api.js';
import { errorMessage, h } from './dom.js';
import { number } from './format.js';
import { poll, table } from './page.js';

const indentMax = 8; // levels

/** @param {SchemaField} f */
const row = (f) => [
  h('div', { class: f.depth ? 'nested' : null, style: { marginLeft: `${Math.min(f.depth, indentMax)}em` } },
    h('code', { class: 'strong' }, f.name), f.required ? [' ', h('span', { class: 'tag' }, 'required')] : null, f.doc ? h('div', { class: 'muted' }, f.doc) : null),
  [
    h('code', { class: 'token s' }, f.type), f.recursive ? [' ', h('span', { class: 'tag' }, 'recursive')] : null,
    f.default ? h('div', { class: 'muted' }, 'Default: ', h('code', null, f.default)) : null,
  ],
];

/** @param {Context} c @param {string} subject @param {number} version */
export function fieldTable(c, subject, version) {
  const view = (/** @type {{fields: SchemaField[], truncated: boolean}} */ { fields, truncated }) => [
    fields.length ? table(['Field', 'Type'], fields.map(row), { label: 'Fields' }) : h('p', { class: 'card muted' }, 'The schema defines no fields.'),
    truncated ? h('p', { class: 'muted' }, `Showing the first ${number(fields.length)} fields.`) : null,
  ];
  const failed = (/** @type {unknown} */ err) => h('p', { class: 'card muted wrap' }, 'Cannot list the fields: ' + errorMessage(err));
  return poll(c, () => c.get('/schema/fields' + query({ subject, version })), view, 0, failed).box;
}
