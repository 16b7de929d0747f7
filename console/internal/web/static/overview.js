// The Overview page: cluster health, throughput and brokers.
/** @import { Context } from './page.js' */
/** @import { Broker, Brokers, Overview } from './types.js' */
import { usageBar } from './charts.js';
import { h, render } from './dom.js';
import { findings } from './findings.js';
import { bytes, count, duration, messageCount, number, rate } from './format.js';
import { link, poll, table } from './page.js';
import { performanceCharts } from './performance.js';

/** @param {Context} c */
export function show(c) {
  const brokers = h('div'); // Follows the charts, which outlive a refresh.
  const { box } = poll(c, () => c.get('/overview'), (/** @type {Overview} */ o) => [
    h('div', { class: 'card health' }, h('span', { class: 'dot ' + o.verdict.level }),
      h('div', null, h('strong', null, o.verdict.text), h('br'), h('span', { class: 'muted' }, o.verdict.more))),
    findings(c, o.verdict.notes),
    h('div', { class: 'grid' },
      stat('Messages in', messagesIn(o), 'per second'),
      stat('Topics', number(o.topics), messages(o) + count(o.groups, 'group').replace(' ', '\u00a0')),
      stat('Total size', bytes(o.bytes), o.nodes?.some((b) => b.down) ? 'on running brokers' : 'including replicas'),
      o.daysLeft === null
        ? stat('Free disk space', o.counting ? '…' : bytes(leastFree(o.nodes ?? [])), 'on the fullest broker')
        : stat('Disk full in', o.daysLeft > 365 ? 'over a year' : duration(o.daysLeft * 86400e3),
          'with the current growth and retention'),
      o.backup?.enabled ? stat('Newest backup', o.backup.ageMs < 0 ? 'none' : duration(o.backup.ageMs), o.backup.ageMs < 0 ? 'yet' : 'ago') : null),
    void render(brokers, brokerTable(c, o)),
  ], 3000); // As often as the charts.
  return [h('div', { class: 'page' }, h('h1', null, 'Overview'), h('small', null, 'Refreshes automatically')), box, performanceCharts(c), brokers];
}

/** @param {Overview} o */
const messages = ({ records }) => (records === -1 ? '' : `${messageCount(records, true)} messages, `);

/**
 * Formats the current produce rate. The console's first samples are 0, because a rate needs two end offsets of a topic.
 * @param {Overview} o
 */
function messagesIn({ counting, written, records }) {
  if (records === -1) return 'unknown';
  const samples = written ?? [], latest = samples.at(-1)?.v ?? 0;
  return counting || (latest === 0 && samples.length < 3) ? '…' : rate(latest);
}

/**
 * Returns the least free disk space of any broker in bytes, or -1 if it is unknown.
 * @param {Broker[]} brokers
 */
const leastFree = (brokers) => brokers.reduce((least, { free }) => (free >= 0 && (least < 0 || free < least) ? free : least), -1);

/** @param {string} name @param {string} value @param {string} unit */
const stat = (name, value, unit) => h('div', { class: 'card stat' }, h('h2', null, name), h('b', null, value, ' ', h('i', null, unit)));

/**
 * Creates the table of brokers for the Overview and Brokers pages.
 * @param {Context} c
 * @param {(Overview | Brokers) & Pick<Brokers, 'versions'>} data
 */
export function brokerTable(c, { nodes, controller, stale, versions }) {
  return table(['Broker', { text: 'Leaders', class: 'num' }, { text: 'Replicas', class: 'num hide-s' },
    { text: 'Log size', class: 'num hide-s' }, { text: 'Disk usage', class: 'num' }],
    (nodes ?? []).map((b) => [
      [
        h('span', { class: 'dot ' + (stale ? 'unknown' : b.down || b.trouble ? 'bad' : 'good') }), ' ',
        h('a', { href: link(c, 'nodes', String(b.id)) }, h('b', null, String(b.id))), ' ',
        h('small', null, `${b.host}:${b.port}${b.rack ? ' · ' + b.rack : ''}`), ' ',
        versions?.[b.id] ? [h('span', { class: 'tag' }, `version ${versions[b.id]}`), ' '] : null,
        b.id === controller ? h('span', { class: 'tag' }, 'controller') : null,
        b.down ? h('span', { class: 'tag bad' }, 'down: ' + b.down) : null,
        b.trouble ? h('span', { class: 'tag bad' }, b.trouble) : null,
      ],
      number(b.leads), number(b.replicas), bytes(b.bytes),
      b.total > 0 ? [`${Math.round((1 - b.free / b.total) * 100)}%`, usageBar(1 - b.free / b.total, `${bytes(b.free)} free`)] : '',
    ]), { label: 'Brokers' });
}
