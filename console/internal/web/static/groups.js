// The list of consumer groups, and the page of one group.
/** @import { Context } from './page.js' */
/** @import { Group, GroupList, Member, ResetPlan, TimeLag } from './types.js' */
import { resourceAcls } from './acls.js';
import { ApiError, isUnconfirmed } from './api.js';
import { chart, durationSteps, sparkline } from './charts.js';
import { configTable } from './configs.js';
import { basedOn } from './conflict.js';
import {
  asyncButton, breakable, button, confirmByName, dangerous, dialog, field, form, h, outcome, select,
} from './dom.js';
import { count, duration, messageCount, number, offset, rate, timeLag } from './format.js';
import { loadQueue, queueSummary, topology } from './group-types.js';
import { empty, link, list, navigate, pager, poll, table } from './page.js';
import { blockedKeys } from './queue-order.js';
import { tabs } from './summary.js';
import { fromInput, zone } from './zone.js';

const lagWarningMs = 60_000, lagCriticalMs = 600_000;
const previewRowsMax = 50, partitionsMax = 100_000;

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showGroup(c, 'groups');
  const total = h('small');
  const { box, filter, internal } = list(c, '/groups', (/** @type {GroupList} */ data, state) => {
    total.textContent = count(data.total, 'group') + (data.hidden ? ` (${number(data.hidden)} internal hidden)` : '');
    if (!data.total) return empty(state.filter ? `No consumer groups match “${state.filter}”.` : 'No consumer groups yet.');
    return [table([
      { text: 'Group ID', class: 'name', sort: 'name' }, { text: 'State', class: 'hide-s' }, { text: 'Type', class: 'hide-s' },
      { text: 'Members', class: 'num hide-s', sort: 'members' }, { text: 'Topics', class: 'num hide-s' },
      { text: 'Lag (messages)', class: 'num', sort: 'lag' }, { text: 'Lag (time)', class: 'num', sort: 'behind' },
      { text: 'Consume rate', class: 'num hide-s' }, { text: 'Lag, last hour', class: 'hide-s' },
    ], data.groups.map((g) => [
      h('a', { href: link(c, 'groups', g.name) }, h('b', null, breakable(g.name))),
      g.error ? h('span', { class: 'tag bad' }, g.error) : g.state,
      g.type,
      ...(data.counting ? ['…', '…', '…', '…'] : [number(g.members), number(g.topics), number(g.lag), lagBadge(g)]),
      rate(g.rate) + (g.rate < 0 ? '' : '/s'),
      sparkline(g.line, g.behind.ms > lagWarningMs ? 'bad' : 'accent', data.groups),
    ]), { ...state, label: 'Consumer groups' }), pager(state.from, data.groups.length, data.total, state.seek)];
  });
  const actions = h('div', { class: 'actions' }, internal, filter);
  return [h('div', { class: 'page' }, h('h1', null, 'Consumer groups'), total, actions), box];
}

/**
 * Shows a time lag, highlighted if it is large.
 * @param {{lag: number, behind: TimeLag}} of A group or one of its offsets.
 */
export function lagBadge({ lag, behind }) {
  if (behind.ms > lagWarningMs) return h('span', { class: 'tag ' + (behind.ms > lagCriticalMs ? 'bad' : 'warn') }, timeLag(behind));
  return lag < 0 ? 'unknown' : timeLag(behind);
}

/** @param {string} name */
const groupPath = (name) => '/group?name=' + encodeURIComponent(name);

/** @param {Context} c @param {string} name */
function groupOverview(c, name) {
  const load = async () => {
    /** @type {Group} */
    const g = await c.get(groupPath(name));
    return { ...g, queue: g.type === 'share' ? await loadQueue(c, name) : null };
  };
  const { box } = poll(c, load, (g) => [
    h('p', { class: 'summary' }, h('span', { class: 'tag' }, g.state), ' ', g.type ? [h('span', { class: 'tag' }, `Type: ${g.type}`), ' '] : null,
      g.error ? null : h('span', { class: 'tag' }, count(g.members.length, 'member')),
      ' ', h('span', { class: 'nowrap' }, g.lag < 0 ? 'Lag: unknown' : [`Lag: ${count(g.lag, 'message')}, `, lagBadge(g)])),
    g.error ? h('p', { class: 'note bad wrap' }, `The group cannot be read: ${g.error}. `,
      g.offsets.length > 0 && 'The table has its last known offsets.') : null,
    g.behind.ms > lagWarningMs ? h('div', { class: 'note' }, `The group is ${timeLag(g.behind)} behind and ${g.pace}.`) : null,
    g.queue ? queueSummary(c, g, g.queue) : null,
    g.partial ? h('p', { class: 'muted' }, 'The lag covers only the topics that you may describe.')
      : h('div', { class: 'grid wide' }, chart('Lag (time), last 24 hours', g.behindLine, duration, durationSteps), chart('Lag (messages), last 24 hours', g.lagLine, number)),
    g.offsets.length ? offsetTable(c, g) : empty('The group has no committed offsets.'),
    blockedKeys(c, g),
    g.type === 'streams' ? topology(c, g) : null,
    g.members.length ? [h('h2', { class: 'section' }, 'Members'), memberTable(g.members)] : null,
  ]);
  return h('div', { class: 'stack' }, box);
}

/** @param {Context} c @param {'groups' | 'queues'} page The list that the group's page belongs to. */
export function showGroup(c, page) {
  const [name] = c.parts, selector = '?name=' + encodeURIComponent(name);
  c.title(name);
  const remove = () => {
    const send = basedOn(c, '/group/state' + selector);
    confirmByName({
      name, title: `Delete consumer group ${name}?`, label: 'Delete group',
      text: 'The committed offsets will be deleted. Consumers that use this group ID later will start according to auto.offset.reset.',
    }, async () => {
      await send('DELETE', groupPath(name));
      navigate(link(c, page));
    });
  };
  return [h('div', { class: 'page' }, h('h1', { class: 'long' }, name), h('div', { class: 'actions' },
    c.may('group:read') && !c.readOnly && asyncButton('Reset offsets', () => resetOffsets(c, name)),
    c.may('group:delete') && [asyncButton('Delete offsets', () => deleteOffsets(c, name), { class: 'danger' }), button('Delete group', remove, { class: 'danger' })],
  )), tabs(c, page, 'Group', {
    status: ['Status', () => groupOverview(c, name)],
    settings: ['Configuration', () => configTable(c, '/group/settings' + selector, 'group'), 'group:describe_configs'],
    acls: ['ACLs', () => resourceAcls(c, '/group/acls' + selector, { resource: 'group', name }), 'cluster:describe'],
  })];
}

/** @param {Context} c @param {Group} g */
function offsetTable(c, g) {
  const share = g.type === 'share';
  return table([
    { text: 'Topic', class: 'name' }, { text: 'Partition', class: 'num' }, share ? { text: 'In flight', class: 'num hide-s' } : { text: 'Consumer', class: 'hide-s' },
    { text: share ? 'Start offset' : 'Committed offset', class: 'num hide-s' },
    { text: 'End offset', class: 'num hide-s' }, { text: 'Lag (messages)', class: 'num' }, { text: 'Lag (time)', class: 'num' },
  ], g.offsets.map((o) => {
    const member = g.members.find((m) => m.id === o.member), committed = o.committed >= 0;
    const consumer = member ? [member.client, ' ', h('small', null, member.host)]
      : h('small', null, g.error ? 'unknown' : 'unassigned');
    return [
      h('a', { href: link(c, 'topics', o.topic), class: 'wrap' }, breakable(o.topic)),
      String(o.partition),
      share ? number(o.inFlight?.acquired ?? -1) : consumer,
      committed ? offset(o.committed) : h('small', null, 'none'),
      offset(o.unknown ? -1 : o.end),
      messageCount(o.unknown || g.error ? -1 : o.lag, !committed),
      committed && !o.unknown && !g.error ? lagBadge(o) : '',
    ];
  }), { label: 'Offsets' });
}

/**
 * Describes the tasks of a member of a streams group.
 * @param {NonNullable<Member['tasks']>} tasks
 */
function taskSummary(tasks) {
  const roles = Object.entries({ 'Active tasks': tasks.active, 'Standby tasks': tasks.standby, 'Warm-up tasks': tasks.warmup });
  return roles.flatMap(([role, names]) => (names.length ? `${role}: ${names.join(', ')}` : [])).join('; ');
}

/** @param {Member[]} members */
function memberTable(members) {
  return table(['Client ID', { text: 'Host', class: 'hide-s' }, 'Assigned partitions'], members.map((m) => {
    const assigned = Object.entries(m.assigned ?? {}).flatMap(([topic, partitions]) => (partitions?.length ? `${topic}: ${partitions.join(', ')}` : []));
    return [
      [h('b', { class: 'wrap' }, m.client), h('small', { class: 'doc wrap' }, m.instance || m.id),
        m.protocol === 'classic' ? h('span', { class: 'tag' }, 'Classic protocol') : null],
      m.host,
      [h('span', { class: 'wrap' }, assigned.join('; ') || h('small', null, 'none')), m.tasks ? h('small', { class: 'doc wrap' }, taskSummary(m.tasks)) : null],
    ];
  }), { label: 'Members' });
}

/**
 * Returns an option for each topic of a group.
 * @param {Context} c @param {string} name
 */
async function topicOptions(c, name) {
  /** @type {Group} */
  const { offsets } = await c.get(groupPath(name));
  return [...new Set(offsets.map((o) => o.topic))].map((topic) => h('option', null, topic));
}

/**
 * Opens the dialog that deletes a group's offsets for one topic.
 * @param {Context} c @param {string} name
 */
async function deleteOffsets(c, name) {
  const topic = h('select', { required: true }, await topicOptions(c, name));
  const selector = () => `?name=${encodeURIComponent(name)}&topic=${encodeURIComponent(topic.value)}`;
  let send = basedOn(c, '/group/state' + selector());
  topic.addEventListener('change', () => (send = basedOn(c, '/group/state' + selector())));
  dialog('Delete offsets', (close) => dangerous(form('Delete offsets', [
    h('p', null, 'Delete the offsets of a topic that the group no longer consumes, so that the topic stops counting toward the lag. ',
      'If the group consumes the topic again, it will start according to auto.offset.reset.'),
    field('Topic', topic),
  ], async () => {
    await send('DELETE', '/group/offsets' + selector());
    close();
  }, button('Cancel', close))));
}

/**
 * Parses a list of partition numbers and ranges, such as "0, 3-5".
 * @param {string} text
 */
function parsePartitions(text) {
  if (!text.trim()) return [];
  return text.split(',').flatMap((part) => {
    const [, first, last = first] = /^\s*(\d+)\s*(?:-\s*(\d+)\s*)?$/.exec(part) ?? [];
    const from = Number(first), to = Number(last);
    if (!(from <= to && to < partitionsMax)) throw new Error(`Invalid partitions “${text}”. Enter numbers and ranges, such as 0, 3-5.`);
    return Array.from({ length: to - from + 1 }, (_, i) => from + i);
  });
}

/**
 * Opens the dialog that resets a group's offsets. It previews the effect with a dry run.
 * @param {Context} c @param {string} name
 */
async function resetOffsets(c, name) {
  const topic = h('select', null, h('option', { value: '' }, 'All topics of the group'), await topicOptions(c, name));
  dialog('Reset offsets', (close) => {
    const to = select([['start', 'Earliest'], ['end', 'Latest'], ['time', 'Timestamp'], ['offset', 'Specific offset'], ['by', 'Shift by']]);
    const timestamp = h('input', { type: 'datetime-local', step: 1 }), offset = h('input', { type: 'number', min: 0 });
    const shift = h('input', { type: 'number' });
    const fields = { time: field('Timestamp', timestamp, `In the time zone ${zone}.`), offset: field('Offset', offset), by: field('Number of messages', shift, 'A negative number moves back.') };
    const partitions = h('input', { placeholder: 'All partitions' }), plan = outcome({ class: 'plan' });
    const path = '/group/offsets?name=' + encodeURIComponent(name);
    const target = () => {
      const amount = to.value === 'by' ? shift : offset;
      if (to.value === 'time' && !timestamp.value) throw new Error('Enter a timestamp.');
      if (['by', 'offset'].includes(to.value) && !amount.value) throw new Error('Enter a number.');
      return {
        topic: topic.value, partitions: parsePartitions(partitions.value), to: to.value,
        at: timestamp.value ? fromInput(timestamp.value) : '', offset: Number(amount.value),
      };
    };
    /** @returns {Promise<ResetPlan & {seen: object}>} */
    const dryRun = async () => c.send('POST', path + '&dry=1', target());
    /** @type {ReturnType<typeof dryRun>} */
    let previewed;
    const preview = () => {
      for (const [strategy, f] of Object.entries(fields)) f.hidden = strategy !== to.value;
      previewed = dryRun();
      plan.show(async () => {
        const { moves, again, skipped, omitted } = await previewed;
        const uncommitted = moves.filter((m) => m.from < 0).length;
        return [
          h('p', null, h('b', null, `${again ? 'Up to ' + count(again, 'message') : 'No messages'} will be consumed again.`), ' ',
            skipped ? h('b', { class: 'error' }, `Up to ${count(skipped, 'message')} will be skipped.`) : '',
            uncommitted ? ` This does not count ${count(uncommitted, 'partition')} without a committed offset, which will also be reset.` : '',
            omitted ? ` ${count(omitted, 'partition')} without a committed offset cannot be shifted.` : ''),
          table(['Topic', { text: 'Partition', class: 'num' }, { text: 'Current offset', class: 'num' }, { text: 'New offset', class: 'num' }],
            moves.slice(0, previewRowsMax).map((m) => [m.topic, String(m.partition), m.from < 0 ? 'none' : String(m.from), String(m.to)])),
          moves.length > previewRowsMax
            && h('small', null, `Showing the first ${previewRowsMax} of ${count(moves.length, 'partition')}.`),
        ];
      });
    };
    for (const input of [to, timestamp, offset, shift, topic, partitions]) input.addEventListener('input', preview);
    preview();
    return form('Reset offsets', [
      field('Reset to', to), Object.values(fields), field('Topic', topic),
      field('Partitions', partitions, 'Numbers and ranges, such as 0, 3-5.'), plan.element,
    ], async () => {
      const body = target(); // The user can type while the preview loads.
      try {
        await c.send('POST', path, { ...body, seen: (await previewed).seen });
      } catch (err) {
        if (err instanceof ApiError && !isUnconfirmed(path)) preview();
        throw err;
      }
      close();
    }, button('Cancel', close));
  });
}
