// The schema validation of a topic: its violations and its properties.
/** @import { Context } from './page.js' */
import { configTable } from './configs.js';
import { h } from './dom.js';
import { ago, number } from './format.js';
import { empty, poll, table } from './page.js';

/** @typedef {{clientId: string, principal: string, host: string, rejected: number, accepted: number, lastMs: number, reason: string}} Violator */
/** @typedef {{rejected: number, accepted: number, unchecked: number, failure?: string, error?: string, clients: Violator[]}} Violations */

/** @param {Context} c @param {string} path The API path of the topic. */
export function validation(c, path) {
  const { box } = poll(c, () => c.get(path + '/violations'), (/** @type {Violations} */ v) => [
    v.failure ? h('p', { class: 'error wrap' }, `Schemas cannot be looked up: ${v.failure}`) : null,
    v.error ? h('p', { class: 'note wrap' }, `The counts are incomplete: ${v.error}`) : null,
    v.unchecked ? h('p', { class: 'muted' }, `Batches that could not be checked in time: ${number(v.unchecked)}.`) : null,
    v.clients.length ? clients(v) : empty('No schema violations were reported. The topic’s properties select the checks.'),
  ]);
  return [h('div', { class: 'stack' }, box),
    c.may('topic:describe_configs') ? [h('h2', { class: 'section' }, 'Properties'), configTable(c, path + '/validation/settings', 'topic')] : null];
}

/** @param {Violations} v */
function clients(v) {
  return [
    h('p', null, `Invalid keys and values since the brokers started: ${number(v.rejected)} rejected, ${number(v.accepted)} accepted.`),
    table(['Client and last violation', { text: 'Rejected', class: 'num' }, { text: 'Accepted', class: 'num' }], v.clients.map((client) => [
      [
        h('b', { class: 'wrap' }, client.clientId || '(no client ID)'), ' ',
        h('small', { class: 'doc' }, `${client.principal} at ${client.host}, ${ago(client.lastMs)}`),
        h('div', { class: 'wrap' }, client.reason),
      ],
      number(client.rejected), number(client.accepted),
    ]), { label: 'Schema violations' }),
  ];
}
