// The Mirrors page: the mirrors that write to this cluster, with their state and lag.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Mirror, MirrorLag, MirrorTopic } from './types.js' */
import { h } from './dom.js';
import { count, duration, number } from './format.js';
import { empty, link, poll, table } from './page.js';

const topicsMax = 100; // per mirror, the worst first
const reasonsMax = 3; // per topic

/** @type {Record<string, {text: string, tag: string}>} The states, from the worst to the best. */
const states = {
  stopped: { text: 'Stopped', tag: 'bad' },
  unattended: { text: 'Not reporting', tag: 'bad' },
  retrying: { text: 'Retrying', tag: 'warn' },
  paused: { text: 'Paused', tag: 'warn' },
  idle: { text: 'No topics', tag: 'warn' },
  following: { text: 'Following', tag: 'on' },
  promoted: { text: 'Promoted', tag: '' },
};

/** @param {Context} c */
export function show(c) {
  const { box } = poll(c, () => c.get('/mirrors'), /** @param {{mirrors: Mirror[]}} data @returns {Child} */ ({ mirrors }) => {
    if (!mirrors.length) return empty('No mirror writes to this cluster. Start one with moldau mirror run or moldau mirror maker.');
    return [mirrorTable(mirrors), mirrors.map((mirror) => details(c, mirror))];
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Mirrors')), box];
}

/** @param {string} state */
const stateTag = (state) => h('span', { class: 'tag ' + (states[state]?.tag ?? '') }, states[state]?.text ?? state);

const lagColumns = [{ text: 'Lag (messages)', class: 'num hide-s' }, { text: 'Lag (time)', class: 'num' }];

/** @param {MirrorLag} lag A lag of zero is known only while the mirror follows. */
function lagCells({ state, lagRecords, lagMs }) {
  const following = state === 'following';
  return [following || lagRecords > 0 ? number(lagRecords) : '–', following || lagMs > 0 ? duration(lagMs) : '–'];
}

/** @param {Mirror[]} mirrors */
function mirrorTable(mirrors) {
  const head = ['Mirror', 'State', { text: 'Topics', class: 'num hide-s' }, { text: 'Instances', class: 'num hide-s' }, ...lagColumns];
  return table(head, mirrors.map((m) => [
    [h('b', { class: 'wrap' }, m.name), h('div', { class: 'muted wrap' }, 'from ' + m.source)],
    [stateTag(m.state), m.problems?.length ? [' ', h('span', { class: 'tag warn' }, count(m.problems.length, 'problem'))] : null],
    number(m.topics.length), number(m.instances.length), ...lagCells(m),
  ]), { label: 'Mirrors' });
}

/** @param {Context} c @param {Mirror} mirror @returns {Child} */
function details(c, mirror) {
  const order = Object.keys(states);
  const topics = mirror.topics.toSorted((a, b) => order.indexOf(a.state) - order.indexOf(b.state) || b.lagMs - a.lagMs || b.lagRecords - a.lagRecords);
  const rows = topics.slice(0, topicsMax).map((t) => [
    [h('a', { class: 'wrap', href: link(c, 'topics', t.topic) }, t.topic), reasons(t)], stateTag(t.state), ...lagCells(t),
  ]);
  return [
    h('h2', { class: 'section wrap' }, mirror.name),
    mirror.problems?.map((problem) => h('p', { class: 'wrap' }, h('span', { class: 'tag warn' }, 'Problem'), ' ', problem)),
    rows.length ? table(['Topic', 'State', ...lagColumns], rows, { label: 'Topics of ' + mirror.name }) : empty('The mirror copies no topics.'),
    topics.length > topicsMax ? h('p', { class: 'muted' }, `These are the ${topicsMax} topics of ${number(topics.length)} that are furthest behind. moldau mirror status lists all.`) : null,
  ];
}

/** @param {MirrorTopic} topic @returns {Child} */
function reasons({ partitions }) {
  const lines = partitions.slice(0, reasonsMax).map((p) => `Partition ${p.partition}: ${p.reason}`);
  if (partitions.length > reasonsMax) lines.push(`and ${count(partitions.length - reasonsMax, 'more partition')}`);
  return lines.map((line) => h('div', { class: 'muted long' }, line));
}
