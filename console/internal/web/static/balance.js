// The Balance page: the load of each broker, the proposed plan, and the progress of its moves.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { BalanceFinding, BalancePlan, BalanceProgress, BalanceStatus, BalanceTask, BrokerLoad } from './types.js' */
import { ApiError } from './api.js';
import { asyncButton, button, dialog, form, h, svg } from './dom.js';
import { ago, bytes, count, duration, number } from './format.js';
import { poll, table } from './page.js';

const pollMs = 3000;

/** @param {Context} c */
export function show(c) {
  let hasBalancer = true;
  /** @returns {Promise<BalanceStatus>} */
  const load = async () => {
    let balancerError;
    try {
      if (hasBalancer) return await c.get('/balancer/moldau/status');
    } catch (err) {
      if (!(err instanceof ApiError && err.status >= 500)) throw err;
      hasBalancer = err.status !== 501;
      if (hasBalancer) balancerError = err.message;
    }
    return { ...await c.get('/balance'), balancerError };
  };
  const { box, refresh } = poll(c, load, /** @returns {Child} */ (s) => view(c, s, refresh), pollMs);
  return [h('div', { class: 'page' }, h('h1', null, 'Balance')), box];
}

/**
 * @param {Context} c @param {BalanceStatus} s @param {() => Promise<void>} refresh
 * @returns {Child}
 */
function view(c, s, refresh) {
  const busy = Boolean(s.progress);
  return [
    s.balancerError ? h('p', { class: 'note bad wrap' },
      'The balancer is unavailable, so the console has computed this plan: ' + s.balancerError) : null,
    s.partial ? h('p', { class: 'note' },
      'Your ACLs hide some topics. The load and the plan omit them, so the balance is unknown.') : null,
    s.error ? h('p', { class: 'note bad' }, 'The load is outdated: ' + s.error) : null,
    busy ? null : s.findings?.map(finding),
    s.progress ? progress(c, s.task, s.progress, refresh) : summary(c, s, refresh),
    h('h2', { class: 'section' }, 'Load per broker'),
    h('p', { class: 'muted summary' }, busy || !s.plan.moveCount ? 'The dashed line is the average.' : 'The wide bar is the current load, and the narrow bar is the load after the plan. The dashed line is the average.'),
    h('div', { class: 'loads' }, measures().map((m) => chart(m, s.plan.before, busy || !s.plan.moveCount ? null : s.plan.after))),
    busy ? null : planDetails(s.plan),
    s.history?.length ? [h('h2', { class: 'section' }, 'Recent tasks'), history(s.history)] : null,
  ];
}

/** @param {string} text */
const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1) + '.';

/** @param {BalanceFinding} f */
const finding = (f) => h('p', { class: f.blocked ? 'note bad' : 'note' },
  [f.reason, f.blocked, f.waiting && f.moves ? 'no task starts automatically, because ' + f.waiting : ''].map((text) => (text ? sentence(text) + ' ' : null)));

/** @param {BalancePlan} p */
const cost = (p) => (p.moves.length
  ? `${count(p.copies, 'replica')} to copy (${bytes(p.bytes)}) and ${count(p.leaderChanges, 'leader change')}, about ${duration(Math.max(p.durationMs, 1000))} at ${bytes(p.bytesPerSecond)}/s per broker.`
  : `${count(p.moveCount, 'move')} between log directories.`);

/** @param {Context} c @param {BalanceStatus} s @param {() => Promise<void>} refresh */
function summary(c, s, refresh) {
  const { plan } = s, settled = !plan.moveCount && !plan.unmet.length && !s.findings?.length;
  const offline = plan.before.some((l) => l.offline), even = settled && !s.partial && !offline;
  const confirm = () => dialog('Execute the plan', (close) => form('Execute', h('p', null, cost(plan) + ' The balancer updates the plan before it starts.'), async () => {
    await c.send('POST', '/balancer/moldau/execute', { kind: s.kind });
    close();
    await refresh();
  }, button('Cancel', close)));
  const mode = s.mode ? `The balancer ${s.mode === 'auto' ? 'acts automatically' : 'only proposes'}.` : 'No balancer is connected. To execute a plan, run moldau cluster rebalance --execute.';
  const verdict = even ? 'The cluster is balanced'
    : s.partial ? 'No move improves the balance of your topics' : 'No move improves the balance';
  return h('div', { class: 'card health' }, h('span', { class: even ? 'dot' : 'dot warn' }),
    h('div', { class: 'grow' },
      h('strong', null, plan.moveCount ? `Proposed plan: ${count(plan.moveCount, 'move')}` : verdict),
      h('div', { class: 'muted' }, plan.moveCount ? cost(plan) + ' ' : null, mode)),
    s.mode && plan.moveCount && c.may('cluster:alter') ? button('Execute plan', confirm, { class: 'main', 'data-key': 'execute' }) : null);
}

/** @param {Context} c @param {BalanceTask | null | undefined} task @param {BalanceProgress} p @param {() => Promise<void>} refresh */
function progress(c, task, p, refresh) {
  const total = p.pending + p.running + p.done + p.failed + p.canceled;
  const stop = async () => {
    await c.send('POST', '/balancer/moldau/stop', {});
    await refresh();
  };
  const facts = [`${number(p.done)} of ${count(total, 'move')} done`, `${bytes(p.bytesCopied)} of ${bytes(p.bytesTotal)} copied`, p.throttle ? `throttled to ${bytes(p.throttle)}/s` : '',
    p.failed ? `${number(p.failed)} failed` : '', p.slowed ? 'slowed: ' + p.slowed : ''];
  return [
    h('div', { class: 'card health' },
      h('div', { class: 'grow' }, h('strong', null, task?.stop ? 'Stopping' : 'Moving replicas'), task ? h('div', { class: 'wrap' }, sentence(task.stopReason ?? task.reason)) : null,
        meter(p.bytesTotal ? p.bytesCopied / p.bytesTotal : p.done / Math.max(total, 1), 'Progress of the plan'), h('div', { class: 'muted' }, facts.filter(Boolean).join(', '))),
      task && task.stop !== 'cancel' && c.may('cluster:alter') ? asyncButton('Stop', stop, { class: 'danger', 'data-key': 'stop' }) : null),
    p.moves.length ? table(['Partition', 'Replicas', 'Progress'], p.moves.map((m) => [
      partition(m), route(m), m.error ? h('span', { class: 'wrap' }, m.error) : meter(m.bytesCopied / Math.max(m.bytesTotal, 1), `Progress of ${m.topic}-${m.partition}`),
    ]), { label: 'Running moves' }) : null,
  ];
}

/** @param {number} value @param {string} label */
const meter = (value, label) => h('progress', { class: 'moved', max: 1, value: Math.min(value, 1), 'aria-label': label });

/** @param {{topic: string, partition: number}} m */
const partition = (m) => h('span', { class: 'wrap' }, `${m.topic}-${m.partition}`);

/** @param {{from?: number[], to?: number[]}} m */
const route = (m) => h('span', { class: 'mono nowrap' }, !m.to ? 'log directory' : m.from?.join() === m.to.join() ? `leader ${m.to[0]}` : `${m.from?.join() ?? ''} → ${m.to.join()}`);

/** @typedef {{name: string, value: (l: BrokerLoad) => number, format: (n: number) => string}} Measure */

/** @returns {Measure[]} */
const measures = () => [
  { name: 'Data', value: (l) => l.bytes, format: bytes },
  { name: 'Network in', value: (l) => l.bytesInPerSecond, format: (n) => bytes(Math.round(n)) + '/s' },
  { name: 'Network out', value: (l) => l.bytesOutPerSecond, format: (n) => bytes(Math.round(n)) + '/s' },
  { name: 'Replicas', value: (l) => l.replicas, format: number },
  { name: 'Leaders', value: (l) => l.leaders, format: number },
  { name: 'Disk usage', value: (l) => (l.capacityBytes ? 100 * (l.bytes + l.otherBytes) / l.capacityBytes : 0), format: (n) => Math.round(n) + '%' },
];

/**
 * Draws one bar for each broker.
 * @param {Measure} m @param {BrokerLoad[]} before @param {BrokerLoad[] | null} after
 */
function chart(m, before, after) {
  const serving = before.filter((l) => !l.offline && !l.cordoned);
  const mean = serving.reduce((sum, l) => sum + m.value(l), 0) / Math.max(serving.length, 1);
  const top = m.name === 'Disk usage' ? 100 : Math.max(1, ...before.concat(after ?? []).map(m.value));
  /** @param {number} n */
  const x = (n) => `${100 * n / top}%`;
  return h('section', { class: 'card' }, h('h2', null, m.name), h('div', { class: 'load-rows' }, before.map((l, i) => {
    const now = m.value(l), next = after?.[i] ? m.value(after[i]) : now;
    const text = m.format(now) + (m.format(next) === m.format(now) ? '' : ' → ' + m.format(next));
    const state = l.offline ? 'offline' : l.cordoned ? 'cordoned' : l.demoted ? 'demoted' : l.rack;
    return [
      h('span', { class: 'nowrap' }, `Broker ${l.id} `, h('small', null, state)),
      svg('svg', { class: 'load-bar', height: 24, 'aria-hidden': 'true' },
        svg('rect', { class: l.offline ? 'now offline' : 'now', y: after ? 3 : 6, height: 11, rx: 2, width: x(now) }),
        after ? svg('rect', { class: 'next', y: 16, height: 4, rx: 2, width: x(next) }) : null,
        mean ? svg('line', { x1: x(mean), x2: x(mean), y1: 0, y2: 24 }) : null),
      h('span', { class: 'num' }, text),
    ];
  })));
}

/** @param {BalancePlan} plan @returns {Child} */
function planDetails(plan) {
  const head = ['Partition', 'Replicas', { text: 'Copy', class: 'num' }, { text: 'Reason', class: 'hide-s' }];
  return [
    plan.moves.length ? [
      h('h2', { class: 'section' }, plan.moves.length < plan.moveCount ? `The first ${count(plan.moves.length, 'move')}` : 'Moves'),
      table(head, plan.moves.map((m) => [partition(m), route(m), m.to.every((id) => m.from.includes(id)) ? 'Leader only' : bytes(m.bytes), sentence(m.reason)]), { label: 'Moves' }),
    ] : null,
    plan.unmet.length ? [
      h('h2', { class: 'section' }, 'Goals that the plan does not meet'),
      table(['Goal', 'Reason'], plan.unmet.map((u) => [u.goal, sentence(u.reason)]), { label: 'Unmet goals' }),
    ] : null,
  ];
}

/** @param {BalanceTask[]} tasks */
const history = (tasks) => table(['Ended', 'Reason', { text: 'Moves', class: 'num hide-s' }, { text: 'Data', class: 'num hide-s' }, 'Result'], tasks.map((t) => [
  h('span', { class: 'nowrap' }, ago(t.endMs ?? t.startMs)), h('span', { class: 'wrap' }, sentence(t.reason), t.error ? h('div', { class: 'muted' }, t.error) : null),
  number(t.moves), bytes(t.bytes), h('span', { class: t.outcome === 'failed' ? 'tag bad' : t.outcome === 'stopped' ? 'tag warn' : 'tag on' }, t.outcome),
]), { label: 'Recent tasks' });
