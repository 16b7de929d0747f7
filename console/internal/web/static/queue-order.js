// The records that block their keys in a share group that is ordered by key.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Group, GroupOffset } from './types.js' */
import { h } from './dom.js';
import { duration, number, offset } from './format.js';
import { link, table } from './page.js';

/** A busy key keeps a healthy partition at its limit, so only a longer stall is a problem. */
const stallWarningMs = 60_000;
const rowsMax = 50;

/** @type {Partial<Record<string, string>>} */
const causes = {
  waiting: 'it has reached moldau.share.order.waiting.max',
  state: 'it has too many incomplete records',
  malformed: 'the keys of a malformed batch are unknown',
};

/** @type {Partial<Record<string, string>>} */
const states = {
  acquired: 'In flight',
  available: 'Waiting for a consumer',
  delayed: 'Delayed',
  archiving: 'Waiting for the dead-letter topic',
};

/** @param {GroupOffset} o @returns {Child} */
function stallNote({ topic, partition, inFlight }) {
  const order = inFlight?.order;
  if (!order?.limit || order.stalledMs <= stallWarningMs) return null;
  return h('p', { class: 'note wrap' }, `Partition ${partition} of ${topic} has admitted no new message for `,
    `${duration(order.stalledMs)}, because ${causes[order.limit] ?? order.limit}.`);
}

/** @param {Context} c @param {Group} g @returns {Child} */
export function blockedKeys(c, g) {
  if (!g.offsets.some((o) => o.inFlight?.order)) return null;
  const heading = h('h2', { class: 'section' }, 'Blocked keys');
  const all = g.offsets.flatMap((o) => (o.inFlight?.order?.blockers ?? []).map((b) => ({ o, b })));
  if (!all.length) return [heading, h('p', { class: 'muted' }, 'No message waits for its key.')];
  const waiting = g.offsets.reduce((sum, o) => sum + (o.inFlight?.order?.waiting ?? 0), 0);
  const rows = all.sort((x, y) => y.b.waiting - x.b.waiting).slice(0, rowsMax).map(({ o, b }) => {
    const query = new URLSearchParams({ from: 'offset', at: String(b.offset), partition: String(o.partition) });
    return [
      h('span', { class: 'wrap' }, o.topic), String(o.partition),
      h('a', { class: 'link', href: `${link(c, 'topics', o.topic)}?${query}` }, offset(b.offset)),
      states[b.state] ?? b.state, number(b.deliveries),
      h('span', { class: 'wrap' }, g.members.find((m) => m.id === b.member)?.client ?? b.member ?? ''),
      number(b.waiting),
    ];
  });
  return [heading, g.offsets.map(stallNote), table([
    { text: 'Topic', class: 'name' }, { text: 'Partition', class: 'num' }, { text: 'Offset', class: 'num' },
    { text: 'State', class: 'hide-s' }, { text: 'Deliveries', class: 'num hide-s' },
    { text: 'Consumer', class: 'hide-s' }, { text: 'Waiting', class: 'num' },
  ], rows, { label: 'Blocked keys' }),
  h('p', { class: 'muted' }, `Waiting in all partitions: ${number(waiting)}. Open an offset to see its key.`)];
}
