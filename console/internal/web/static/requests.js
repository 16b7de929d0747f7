// The Requests page: the busiest clients and topics, and the slow requests.
/** @import { Context } from './page.js' */
/** @import { Process } from './performance.js' */
import { query } from './api.js';
import { breakable, h, render } from './dom.js';
import { bytes, rate } from './format.js';
import { empty, link, poll, table } from './page.js';
import { clock, latency, processPicker, rangePicker, timeRange } from './performance.js';

/** @typedef {{name: string, principal?: string, host?: string}} Party */
/** @typedef {Party & {bytesIn: number, bytesOut: number, requests: number, crossRackNetwork?: number, crossRackStore?: number}} Load */
/** @typedef {{at: number, broker: number, request: string, client: Party, ms: number[]}} Slow */
/** @typedef {{clients: Load[], topics: Load[], slow: Slow[]}} Requests */

const phases = ['Request queue', 'Local', 'Disk and replicas', 'Response queue', 'Send'];
const busiestMax = 10;

/** @param {Party} party */
const client = ({ name, principal, host }) => [
  h('b', { class: 'wrap' }, name || 'No client ID'), h('div', { class: 'muted wrap' }, [principal === 'User:ANONYMOUS' ? '' : principal, host].filter(Boolean).join(' · ')),
];

/** @param {string} title @param {string} heading @param {Load[]} loads @param {(load: Load) => import('./dom.js').Child} name */
const busiest = (title, heading, loads, name) => h('div', null, h('h2', { class: 'section' }, title), loads.length
  ? table([heading, { text: 'In', class: 'num' }, { text: 'Out', class: 'num' }, { text: 'Requests', class: 'num' }],
    loads.slice(0, busiestMax).map((load) => [name(load), bytes(load.bytesIn) + '/s', bytes(load.bytesOut) + '/s', rate(load.requests) + '/s']), { label: title })
  : empty('No traffic in this time range.'));

/** @param {Context} c @param {Load[]} topics */
function crossRack(c, topics) {
  const rows = topics.filter((t) => t.crossRackNetwork || t.crossRackStore).slice(0, busiestMax).map((t) => [
    h('a', { href: link(c, 'topics', t.name) }, h('b', null, breakable(t.name))), bytes(t.crossRackNetwork ?? 0) + '/s', bytes(t.crossRackStore ?? 0) + '/s',
  ]);
  if (!rows.length) return null;
  const label = 'Replication between racks';
  return [h('h2', { class: 'section' }, label), table(['Topic', { text: 'Network', class: 'num' }, { text: 'Object store', class: 'num' }], rows, { label })];
}

/** @param {Context} c @param {Slow[]} slow */
const slowTable = (c, slow) => table([{ text: 'Time', class: 'hide-s' }, 'Request', 'Client', { text: 'Total', class: 'num' }, 'Longest phase'], slow.map((r) => {
  const total = r.ms.reduce((a, b) => a + b), longest = r.ms.indexOf(Math.max(...r.ms));
  const all = r.ms.map((ms, i) => `${phases[i]} ${latency(ms)}`).join(', ');
  return [
    h('time', { class: 'num' }, clock(r.at)), [r.request, h('div', { class: 'muted' }, h('a', { class: 'link', href: link(c, 'nodes', String(r.broker)) }, `Broker ${r.broker}`))],
    client(r.client), latency(total),
    [`${phases[longest]}, ${Math.round(100 * r.ms[longest] / total)}%`,
      h('div', { class: 'phases', role: 'img', 'aria-label': all, title: all }, r.ms.map((ms, i) => h('i', { style: { flexGrow: String(ms / total), background: `var(--series-${i})` } })))],
  ];
}), { label: 'Slow requests' });

/** @param {Context} c */
export function show(c) {
  const process = c.query.get('process') ?? '', picker = h('span');
  c.get('/processes').then((/** @type {{processes: Process[]}} */ { processes }) => render(picker, processPicker(processes.filter((p) => p.kind === 'broker'), process, 'All brokers')), () => {});
  const { box } = poll(c, () => c.get('/requests' + query({ process, ...timeRange(c) })), (/** @type {Requests} */ { clients, topics, slow }) => [
    h('div', { class: 'grid wide' },
      busiest('Busiest clients', 'Client', clients, client),
      busiest('Busiest topics', 'Topic', topics, ({ name }) => h('a', { href: link(c, 'topics', name) }, h('b', null, breakable(name))))),
    crossRack(c, topics),
    h('h2', { class: 'section' }, 'Slow requests ', h('small', null, 'Each broker keeps the last 100 that took at least 250 ms.')),
    slow.length ? slowTable(c, slow) : empty('No request was slow in this time range.'),
  ], 3000);
  return [h('div', { class: 'page' }, h('h1', null, 'Requests'), h('small', null, 'Rates are averages over the time range')), h('div', { class: 'tools' }, picker, rangePicker(c)), box];
}
