// The list of topics.
/** @import { Context } from './page.js' */
/** @import { TopicList, TopicRow } from './types.js' */
import { sparkline } from './charts.js';
import { breakable, button, h } from './dom.js';
import { bytes, count, messageCount, number, perSecond, retention, timeLag } from './format.js';
import { empty, link, list, pager, table } from './page.js';
import { createTopic } from './topic-create.js';
import { show as showTopic } from './topic.js';

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showTopic(c);
  const total = h('small');
  const createsAny = c.may('cluster:create') || c.may('all-topics:create');
  const createButton = () => createsAny && button('Create topic', () => createTopic(c), { class: 'main' });
  // The cluster does not reveal which names an ACL allows.
  const createsSome = !createsAny && !c.readOnly && h('p', { class: 'muted note-below' },
    'Your ACLs limit the topics that you can see and create. ', button('Try a new topic name', () => createTopic(c), { class: 'plain' }));
  const { box, filter, internal } = list(c, '/topics', (/** @type {TopicList} */ data, state) => {
    total.textContent = count(data.total, 'topic') + (data.hidden ? ` (${number(data.hidden)} internal hidden)` : '');
    if (!data.total) return state.filter ? empty(`No topics match “${state.filter}”.${data.hidden ? ' Select Internal to include internal topics.' : ''}`) : empty('No topics yet.', createButton());
    return [table([
      { text: 'Name', class: 'name' }, { text: 'Partitions', class: 'num hide-s', sort: 'partitions' }, { text: 'Messages', class: 'num hide-s', sort: 'records' },
      { text: 'Size', class: 'num hide-s', sort: 'bytes' }, { text: 'Messages in', class: 'num', sort: 'rate' }, { text: 'Last hour', class: 'hide-s' },
      { text: 'Retention', class: 'hide-s nowrap' }, { text: 'Consumers', sort: 'behind' },
    ], data.topics.map((t) => topicRow(c, t, data)), { ...state, label: 'Topics' }), pager(state.from, data.topics.length, data.total, state.seek)];
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Topics'), total,
    h('div', { class: 'actions' }, internal, filter, createButton())), box, createsSome];
}

/** @param {Context} c @param {TopicRow} t @param {TopicList} list */
const topicRow = (c, t, { counting, topics }) => [
  [h('a', { href: link(c, 'topics', t.name) }, h('b', null, breakable(t.name))), t.internal ? [' ', h('span', { class: 'tag' }, 'internal')] : null, t.trouble ? [' ', h('span', { class: 'tag bad' }, t.trouble)] : null],
  number(t.partitions), messageCount(t.records, t.atMost),
  [bytes(t.bytes), t.remoteBytes ? h('div', { class: 'muted' }, `${bytes(t.remoteBytes)} in the store`) : null],
  perSecond(t.rate), sparkline(t.line, t.rate > 0 ? 'accent' : 'muted', topics),
  t.cleanup?.includes('compact') ? 'compacted' : t.retention ? retention(t.retention) : '',
  [
    counting ? '…' : t.groups ? h('span', { class: 'nowrap' }, count(t.groups, 'group')) : h('small', null, 'none'),
    t.behind.ms > 60_000 ? [' ', h('span', { class: 'tag warn' }, timeLag(t.behind) + ' lag')] : null,
  ],
];
