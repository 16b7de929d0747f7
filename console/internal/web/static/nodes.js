// The Brokers page, and the page of one broker.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Broker, BrokerPartitions, Brokers, Election, Encryption, Quorum } from './types.js' */
import { configTable } from './configs.js';
import { asyncButton, h, toast } from './dom.js';
import { bytes, count, number, offset, time } from './format.js';
import { brokerTable } from './overview.js';
import { empty, link, list, pager, poll, table } from './page.js';
import { performanceCharts } from './performance.js';
import { figure, tabs } from './summary.js';

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showBroker(c, c.parts[0]);
  const { box } = poll(c, () => c.get('/nodes'), (/** @type {Brokers} */ data) => [
    brokerTable(c, data),
    h('h2', { class: 'section' }, 'Log directories'),
    dirTable(data.nodes ?? []),
    h('h2', { class: 'section' }, 'Metadata quorum'),
    data.quorum ? quorumTable(data.quorum) : h('p', { class: 'muted' }, data.quorumError),
    data.encryption ? encryption(data.encryption) : null,
  ]);
  return [h('div', { class: 'page' }, h('h1', null, 'Brokers'), h('div', { class: 'actions' }, c.may('cluster:alter') && asyncButton('Elect preferred leaders', () => elect(c)))), box];
}

/** @param {Broker[]} brokers */
const dirTable = (brokers) => table(['Broker', 'Path', { text: 'Log size', class: 'num' }, { text: 'Free space', class: 'num' }, { text: 'Capacity', class: 'num hide-s' }],
  brokers.flatMap((broker) => (broker.dirs ?? []).map((dir) => [
    String(broker.id), [h('code', { class: 'wrap' }, dir.path), dir.error ? h('span', { class: 'tag bad' }, dir.error) : null], bytes(dir.bytes), bytes(dir.free), bytes(dir.total),
  ])), { label: 'Log directories' });

/** @param {Encryption} keys */
function encryption(keys) {
  const heading = h('h2', { class: 'section' }, 'Encryption at rest');
  if (keys.state === 'off') return [heading, h('p', { class: 'muted' }, 'Off. Set moldau.encryption.key to encrypt the logs and the metadata.')];
  const on = keys.state === 'on';
  return [
    heading,
    table(['State', 'Key ring', 'Master key', 'Rotated'], [[
      h('span', { class: on ? 'tag on' : 'tag bad' }, keys.state), on ? String(keys.version) : '', h('code', { class: 'wrap' }, keys.masterKey), on ? time(keys.rotatedMs) : '',
    ]], { label: 'Encryption at rest' }),
    keys.waiting.map((reason) => h('p', null, h('span', { class: 'tag bad' }, 'waiting'), ' ', reason)),
    keys.shredded.map((s) => h('p', { class: 'muted' }, `Shredded topic ${s.topic}: ${s.state}`)),
    keys.mixed ? h('p', { class: 'muted' }, 'Some topics are older than the encryption. "moldau keys status" counts their unencrypted records.') : null,
  ];
}

/** @param {Quorum} quorum */
function quorumTable({ members }) {
  return table(['Node', 'Role', { text: 'Log end offset', class: 'num' }, { text: 'Lag', class: 'num' }], members.map((m) => [
    String(m.id), m.leading ? h('span', { class: 'tag on' }, 'active controller') : m.voter ? 'voter' : 'observer', offset(m.logEnd), number(m.lag),
  ]), { label: 'Metadata quorum' });
}

/** @param {Context} c */
async function elect(c) {
  /** @type {Election} */
  const { elected, failed } = await c.send('POST', '/elections');
  const success = elected ? `Elected the preferred leader for ${count(elected, 'partition')}. ` : '';
  const failure = failed ? `The preferred leader of ${count(failed, 'partition')} is offline or out of sync.` : '';
  toast(success + failure || 'All partitions already have their preferred leader.', failed > 0);
}

/** @param {Context} c @param {string} id */
function showBroker(c, id) {
  c.title('Broker ' + id);
  const path = `/nodes/${encodeURIComponent(id)}`;
  const { box } = poll(c, () => c.get('/nodes'), (/** @type {Brokers} */ data) => brokerSummary(data, Number(id)));
  return [
    h('div', { class: 'page' }, h('h1', { class: 'long' }, 'Broker ' + id), h('a', { class: 'link', href: link(c, 'nodes') }, 'All brokers')),
    h('div', { class: 'stack' }, box),
    tabs(c, 'nodes', 'Broker', {
      charts: ['Charts', () => performanceCharts(c, 'broker-' + id), 'cluster:describe'],
      settings: ['Configuration', () => configTable(c, path + '/settings', 'cluster'), 'cluster:describe_configs'],
      partitions: ['Partitions', () => brokerPartitions(c, path, Number(id))],
    }),
  ];
}

/** @param {Brokers} data @param {number} id @returns {Child} */
function brokerSummary({ nodes, controller, quorum }, id) {
  const b = nodes?.find((n) => n.id === id), member = quorum?.members.find((m) => m.id === id);
  if (!b) return h('p', { class: 'note bad' }, 'The cluster has no broker with this ID.');
  const role = id === controller ? 'active controller' : member?.voter ? 'standby controller' : member ? 'broker only' : null;
  return [
    h('p', null, h('code', { class: 'wrap' }, `${b.host}:${b.port}`), ' ', b.rack ? [h('span', { class: 'tag' }, `rack ${b.rack}`), ' '] : null,
      role ? h('span', { class: 'tag on' }, role) : null),
    b.down ? h('p', { class: 'note bad' }, `The broker ${b.down}.`) : null,
    b.trouble ? h('p', { class: 'note bad wrap' }, b.trouble) : null,
    h('div', { class: 'grid' },
      figure('Leaders', number(b.leads), `of ${count(b.replicas, 'replica')}`),
      figure('Log size', bytes(b.bytes), 'on disk'),
      figure('Disk usage', b.total > 0 ? `${Math.round(100 * (1 - b.free / b.total))}%` : 'unknown', b.total > 0 ? `${bytes(b.free)} free` : ''),
      figure('Metadata lag', number(member?.lag ?? -1), 'records')),
    b.dirs?.length ? dirTable([b]) : null,
  ];
}

/** @param {Context} c @param {string} path @param {number} id */
function brokerPartitions(c, path, id) {
  const { box, filter } = list(c, path + '/partitions', (/** @type {BrokerPartitions} */ { partitions, total }, state) => {
    if (!total) return empty(state.filter ? `No topics match “${state.filter}”.` : 'The broker has no replicas.');
    return [table(['Topic', { text: 'Partition', class: 'num' }, 'Role', { text: 'Replicas', class: 'hide-s' }, { text: 'Size on the leader', class: 'num hide-s' }], partitions.map((p) => [
      h('a', { href: link(c, 'topics', p.topic, 'partitions') }, h('b', null, p.topic)), String(p.partition),
      p.leader < 0 ? h('span', { class: 'tag bad' }, 'no leader') : p.leader === id ? 'leader' : p.isr?.includes(id) ? 'follower' : h('span', { class: 'tag warn' }, 'out of sync'),
      p.replicas.join(', '), bytes(p.bytes),
    ]), { label: 'Partitions' }), pager(state.from, partitions.length, total, state.seek)];
  });
  return [h('div', { class: 'tools' }, filter), box];
}
