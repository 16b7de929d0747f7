// The page of one topic: its tabs and its actions.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Brokers, Partition, Producers, ReassignmentPlan, Reassignments, Topic, TopicFeatures } from './types.js' */
import { resourceAcls } from './acls.js';
import { chart } from './charts.js';
import { configTable } from './configs.js';
import { basedOn } from './conflict.js';
import {
  asyncButton, breakable, button, confirmByName, dialog, errorMessage, field, form, h, render, toast,
} from './dom.js';
import { ago, bytes, count, messageCount, number, offset, rate, timeLag } from './format.js';
import { importFile } from './import.js';
import { empty, link, navigate, poll, table } from './page.js';
import { produce } from './produce.js';
import { messages } from './records.js';
import { tabs } from './summary.js';
import { deleteTopic, topicFlow } from './topic-flow.js';
import { topicTables } from './topic-table.js';
import { validation } from './validation.js';

/** @param {string} text */
const tag = (text) => h('span', { class: 'tag' }, text);

/** @param {Context} c */
export function show(c) {
  const [name] = c.parts, path = `/topics/${encodeURIComponent(name)}`;
  c.title(name);
  /** @type {Record<string, HTMLElement>} The number of rows on a tab. */
  const counts = { partitions: tag('…'), groups: tag('…') };
  const tools = h('div', { class: 'topic-tools' });
  const summary = poll(c, () => c.get(path), (/** @type {Topic} */ t) => {
    counts.partitions.textContent = number(t.partitions.length);
    counts.groups.textContent = number(t.groups.length);
    if (tools.dataset.internal !== String(t.internal)) render(tools, t.internal ? internalActions(c, path) : actions(c, name, path));
    tools.dataset.internal = String(t.internal);
    return [
      tag(count(t.partitions.length, 'partition')), ' ', tag(`replication factor ${t.replicas}`), ' ',
      tag(t.records === -1 ? 'message count unknown'
        : `${messageCount(t.records, t.atMost)} ${t.records === 1 ? 'message' : 'messages'}`), ' ',
      t.bytes > 0 ? [tag(`${bytes(t.bytes)} on disk`), ' '] : null, t.remoteBytes ? [tag(`${bytes(t.remoteBytes)} in the store`), ' '] : null,
      t.internal ? [h('span', { class: 'tag on' }, 'internal'), ' '] : null,
      t.trouble ? h('span', { class: 'tag bad' }, t.trouble) : null,
    ];
  }, 5000, () => null); // The tab shows the error.
  let hasLeaderRacks = false;
  const features = poll(c, () => c.get(path + '/features'), (/** @type {TopicFeatures} */ f) => {
    hasLeaderRacks = Boolean(f.leaderRacks);
    return featureTags(c, f);
  }, 60_000, () => null);
  /** @type {Record<string, [Child, () => Child, string?]>} */
  const views = {
    records: ['Messages', () => messages(c, name), 'topic:read'],
    partitions: [['Partitions ', counts.partitions], () => partitions(c, path, () => hasLeaderRacks)],
    groups: [['Consumer groups ', counts.groups], () => consumers(c, path)],
    producers: ['Producers', () => producers(c, path), 'topic:read'],
    validation: ['Validation', () => validation(c, path), 'topic:read'],
    table: ['Table', () => topicTables(c, name), 'topic:read'],
    flow: ['Data flow', () => topicFlow(c, name)],
    settings: ['Configuration', () => configTable(c, path + '/settings', 'topic'), 'topic:describe_configs'],
    acls: ['ACLs', () => resourceAcls(c, path + '/acls', { resource: 'topic', name }), 'cluster:describe'],
  };
  return [
    h('div', { class: 'page topic-head' }, h('h1', { class: 'long' }, name),
      h('div', { class: 'topic-tags' }, summary.box, ' ', features.box),
      ['topic:write', 'topic:alter', 'topic:delete', 'cluster:alter'].some(c.may) && tools),
    tabs(c, 'topics', 'Topic', views),
  ];
}

/** @param {Context} c @param {TopicFeatures} f @returns {Child} */
function featureTags(c, f) {
  /** @param {string} text @param {...string} page */
  const mark = (text, ...page) => [h('a', { class: 'tag on', href: link(c, ...page) }, text), ' '];
  return [
    f.tiered && mark('tiered', 'topics', c.parts[0], 'partitions'),
    f.leaderRacks && mark(`leaders in ${f.leaderRacks.join(', ')}`, 'topics', c.parts[0], 'settings'),
    f.storePath && mark('replicated through the store', 'topics', c.parts[0], 'settings'),
    f.table && mark('Iceberg table', 'topics', c.parts[0], 'table'),
    f.mirror && mark(`read-only mirror: ${f.mirror}`, 'mirrors'),
    f.flow && mark(`mirrored by ${f.flow}`, 'mirrors'),
    f.restoring && mark('being restored', 'backups'),
    f.tenant && mark(`tenant ${f.tenant}`, 'tenants'),
    f.error && h('span', { class: 'tag warn' }, `details incomplete: ${f.error}`),
  ];
}

/**
 * Returns the actions of an internal topic. The other actions would destroy its owner's state.
 * @param {Context} c @param {string} path
 */
const internalActions = (c, path) => c.may('cluster:alter')
  && actionMenu(asyncButton('Change replication factor', () => changeReplicas(c, path)));

/** @param {...Child} buttons */
function actionMenu(...buttons) {
  const props = { popover: 'auto', class: 'menu topic-actions', id: 'topic-menu', onclick: () => menu.hidePopover() };
  /** @type {HTMLElement} */
  const menu = h('div', props, buttons);
  return [h('button', { type: 'button', class: 'opens', popovertarget: menu.id }, 'Topic actions'), menu];
}

/** @param {Context} c @param {string} path */
function reassignmentProgress(c, path) {
  /** @returns {Promise<void>} */
  const cancel = async () => {
    await c.send('DELETE', path + '/moves');
    toast('Reassignment canceled. Unfinished partitions keep their original replicas.');
    await reassignments.refresh();
  };
  const reassignments = poll(c, () => c.get(path + '/moves'), (/** @type {Reassignments} */ { moves, of, run }) => {
    const failure = run?.error ? h('p', { class: 'error' }, `The last reassignment failed: ${run.error}`) : null;
    if (!moves.length && !run?.active) return failure;
    const copied = moves.reduce((n, m) => n + m.copied, 0), total = moves.reduce((n, m) => n + m.bytes, 0);
    return h('div', { class: 'note moving' },
      h('div', null, `Reassigning ${moves.length} of ${count(of, 'partition')}: ${bytes(copied)} of ${bytes(total)} copied. `,
        run?.pending ? `${count(run.pending, 'partition')} waiting. ` : null,
        run?.throttle ? `Throttle: ${bytes(run.throttle)}/s. ` : null,
        run?.slowed ? `Slowed: ${run.slowed}. ` : null,
        h('progress', { max: 1, value: total ? copied / total : 0, 'aria-label': 'Reassignment progress' }), failure),
      c.may('cluster:alter') && asyncButton('Cancel reassignment', cancel));
  }, 2000, (err) => h('p', { class: 'note unknown wrap' }, 'Reassignments are not shown: ', errorMessage(err)));
  return reassignments.box;
}

/** @param {Context} c @param {string} path @param {() => boolean} hasLeaderRacks */
function partitions(c, path, hasLeaderRacks) {
  const { box } = poll(c, () => c.get(path), (/** @type {Topic} */ t) => [
    chart('Messages in, last 24 hours', t.written, (v) => `${rate(v)}/s`),
    table([
      { text: 'Partition', class: 'num' }, 'Leader', { text: 'Replicas', class: 'hide-s' }, 'In-sync replicas',
      { text: 'Start offset', class: 'num hide-s' }, { text: 'End offset', class: 'num hide-s' }, { text: 'Messages', class: 'num' }, { text: 'Size on the leader', class: 'num hide-s' },
    ], t.partitions.map((p) => partitionRow(p, t.atMost, hasLeaderRacks())), { label: 'Partitions' }),
    tiers(t.partitions),
  ]);
  return [c.may('cluster:describe') && reassignmentProgress(c, path), h('div', { class: 'stack' }, box)];
}

/** @param {Partition[]} all */
function tiers(all) {
  const rows = all.flatMap(({ partition, tier }) => {
    if (!tier) return [];
    const { storeUp, cacheHits, cacheMisses } = tier.leader, reads = cacheHits + cacheMisses;
    return [[
      String(partition), bytes(tier.localBytes), bytes(tier.remoteBytes), offset(tier.localStartOffset),
      number(tier.uploadLag),
      reads ? `${Math.floor(100 * cacheHits / reads)}%` : 'no reads', storeUp ? 'available' : h('span', { class: 'tag bad' }, 'unavailable'),
    ]];
  });
  if (!rows.length) return null;
  return [h('h2', null, 'Tiered storage'), table([
    { text: 'Partition', class: 'num' }, { text: 'On disk', class: 'num' }, { text: 'In the store', class: 'num' }, { text: 'Local start offset', class: 'num hide-s' },
    { text: 'Upload lag (messages)', class: 'num' }, { text: 'Cache hits of the leader', class: 'num hide-s' }, 'Store',
  ], rows, { label: 'Tiered storage' })];
}

/** @param {Partition} p @param {boolean} atMost @param {boolean} hasLeaderRacks The first replica need not be the preferred one. */
function partitionRow(p, atMost, hasLeaderRacks) {
  const isr = p.isr ?? [];
  return [
    String(p.partition),
    p.leader < 0 ? h('span', { class: 'tag bad' }, 'none') : [String(p.leader), hasLeaderRacks || p.leader === p.replicas[0] ? null : [' ', h('small', null, 'not preferred')]],
    p.replicas.join(', '),
    isr.length < p.replicas.length ? h('span', { class: 'tag warn' }, isr.join(', ') || 'none') : isr.join(', '),
    ...(p.outdated ? ['unknown', 'unknown', 'unknown']
      : [offset(p.start), offset(p.end), messageCount(p.end - p.start, atMost)]),
    bytes(p.bytes),
  ];
}

/** @param {Context} c @param {string} path */
function consumers(c, path) {
  return poll(c, () => c.get(path), (/** @type {Topic} */ { groups }) => {
    if (!groups.length) return empty('No consumer group has committed offsets for this topic.');
    return table(['Group ID', { text: 'State', class: 'hide-s' }, { text: 'Members', class: 'num hide-s' }, { text: 'Lag (messages)', class: 'num' }, { text: 'Lag (time)', class: 'num' }],
      groups.map((g) => [h('a', { href: link(c, 'groups', g.name) }, h('b', { class: 'wrap' }, breakable(g.name))), g.state, number(g.members), number(g.lag), g.lag < 0 ? '' : timeLag(g.behind)]),
      { label: 'Consumer groups' });
  }).box;
}

/** @param {Context} c @param {string} path */
function producers(c, path) {
  return poll(c, () => c.get(path + '/writers'), (/** @type {Producers} */ { writers, total }) => {
    if (!writers.length) return empty('No recent producers. Brokers track only idempotent and transactional producers.');
    return [table(['Producer ID', { text: 'Last write', class: 'num' }, { text: 'Partitions', class: 'num' }, ''], writers.map((p) => [
      [h('b', null, String(p.id)), p.epoch ? h('small', null, ` epoch ${p.epoch}`) : null],
      p.last > 0 ? ago(p.last) : 'unknown', number(p.partitions), p.open ? tag('open transaction') : '',
    ]), { label: 'Producers' }), total > writers.length ? h('p', { class: 'pager muted' }, `Showing the ${writers.length} most recent of ${count(total, 'producer')}.`) : null];
  }).box;
}

/** @param {Context} c @param {string} name @param {string} path */
function actions(c, name, path) {
  const emptyTopic = () => confirmEmpty(basedOn(c, path + '/state'));
  const confirmEmpty = (/** @type {ReturnType<typeof basedOn>} */ send) => confirmByName({
    name, title: `Delete all messages in ${name}?`, label: 'Delete messages', text: 'All messages will be permanently deleted. The topic and its configuration remain.',
  }, async () => {
    await send('POST', path + '/empty');
    dispatchEvent(new Event('messages-changed'));
  });
  return actionMenu(
    c.may('topic:write') && !c.may('topic:read') &&
      button('Produce message', () => produce(c, path)), // The Messages tab is hidden.
    c.may('topic:write') && button('Import messages', () => importFile(c, path)),
    c.may('topic:alter') && asyncButton('Add partitions', () => addPartitions(c, path)),
    c.may('cluster:alter') && asyncButton('Change replication factor', () => changeReplicas(c, path)),
    c.may('topic:delete') && [button('Delete all messages', emptyTopic, { class: 'danger' }), button('Delete topic', () => deleteTopic(c, name), { class: 'danger' })]);
}

/** @param {Context} c @param {string} path */
async function addPartitions(c, path) {
  /** @type {Topic} */
  const t = await c.get(path);
  const n = t.partitions.length, send = basedOn(c, path + '/state');
  dialog('Add partitions', (close) => {
    const total = h('input', { type: 'number', min: n + 1, value: n + 1, required: true, autofocus: true });
    return form('Add partitions', [
      h('p', null, `The topic has ${count(n, 'partition')}. Adding partitions changes which partition many keys map to, `,
        'so consumers may see new messages for a key before older ones. This cannot be undone.'),
      field('Total number of partitions', total),
    ], async () => {
      await send('POST', path + '/partitions', { count: Number(total.value) });
      close();
      navigate(link(c, 'topics', t.name, 'partitions'));
    }, button('Cancel', close));
  });
}

/** @param {Context} c @param {string} path */
async function changeReplicas(c, path) {
  const [t, { nodes }] = await Promise.all([/** @type {Promise<Topic>} */ (c.get(path)), /** @type {Promise<Brokers>} */ (c.get('/nodes'))]);
  dialog('Change replication factor', (close) => {
    const brokers = (nodes ?? []).map(({ id, rack }) => ({ id, rack, checkbox: h('input', { type: 'checkbox', checked: true }) }));
    const factor = h('input', { type: 'number', min: 1, max: brokers.length, value: t.replicas, required: true, autofocus: true });
    const throttle = h('input', { type: 'number', min: 0, step: 'any', placeholder: 'Unlimited' });
    const plan = h('div', { class: 'plan', 'aria-live': 'polite' }, h('p', { class: 'muted' }, 'Change the replication factor or the brokers to preview the reassignment.'));
    const body = () => {
      const selected = brokers.filter((b) => b.checkbox.checked).map((b) => b.id);
      if (!selected.length) throw new Error('Select at least one broker.');
      return { replicas: Number(factor.value), nodes: selected.length === brokers.length ? [] : selected };
    };
    const single = h('input', { type: 'checkbox' });
    const risk = h('label', { class: 'check', hidden: true }, single, 'Keep one copy, which is lost if its disk fails');
    /** @type {object | undefined} The plan that the dialog shows. */
    let seen;
    let latest = 0, timer = 0; // Responses to earlier previews are ignored.
    const preview = async () => {
      const id = ++latest;
      clearTimeout(timer);
      single.required = Number(factor.value) === 1 && t.replicas > 1;
      risk.hidden = !single.required;
      try {
        /** @type {ReassignmentPlan & {seen: object}} */
        const p = await c.send('POST', path + '/replicas?dry=1', body());
        if (id !== latest) return;
        seen = p.seen;
        render(plan, p.moves.length ? [
          h('p', null, `${count(p.moves.length, 'partition')} will be reassigned, and ${bytes(p.bytes)} will be copied between brokers.`),
          table([{ text: 'Partition', class: 'num' }, 'Current replicas', 'New replicas'], p.moves.slice(0, 50).map((m) => [String(m.partition), m.from.join(', '), m.to.join(', ')])),
        ] : h('p', null, 'No changes.'));
      } catch (err) {
        if (id === latest) render(plan, h('p', { class: 'error' }, errorMessage(err)));
      }
      if (id === latest && plan.isConnected) timer = setTimeout(preview, 2000); // The assignment can change while the dialog is open.
    };
    let previewed = Promise.resolve();
    const oninput = () => {
      seen = undefined;
      render(plan);
      previewed = preview();
    };
    const fields = h('div', { class: 'stack', oninput }, field('Replication factor', factor),
      brokers.length > 1 ? h('fieldset', null, h('legend', null, 'Eligible brokers'),
      brokers.map((b) => h('label', { class: 'check' }, b.checkbox, `${b.id}${b.rack ? ` (rack ${b.rack})` : ''}`))) : null);
    const limit = field('Throttle (MB/s)', throttle, 'Maximum rate at which each broker copies replicas.');
    return form('Reassign', [fields, limit, plan, risk], async () => {
      await previewed;
      const bytesPerSecond = Math.ceil(Number(throttle.value) * 1e6);
      await c.send('POST', path + '/replicas', { ...body(), seen, throttle: bytesPerSecond });
      close();
      navigate(link(c, 'topics', t.name, 'partitions'));
    }, button('Cancel', close));
  });
}
