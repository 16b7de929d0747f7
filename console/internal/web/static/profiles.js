// The Profiles page: the flame graph of a broker or a service.
/** @import { Frame, Profile } from './flame.js' */
/** @import { Context } from './page.js' */
/** @import { Charts, Process } from './performance.js' */
import { query } from './api.js';
import { usageBar } from './charts.js';
import { button, errorMessage, h, render } from './dom.js';
import { callTree, flameGraph, matches, matching, seconds, shortName } from './flame.js';
import { bytes } from './format.js';
import { apiUrl, empty, link, navigate, poll, table, updateQuery } from './page.js';
import { cpu, highest, period, plotData, processLink, processName, processPicker, rangePicker, timeRange, withQuery } from './performance.js';
import { Plot } from './plot.js';
import { shareOf, withRequestTypes } from './profile-words.js';

/** @typedef {{charts: Charts, process?: Process, profile?: Profile, baseline?: Profile, failure?: string, from: number, to: number}} Loaded */

const hourMs = 3600e3, functionsMax = 15, labelsMax = 8;
/** The earlier times to compare with. `before` is the period that ends where the selected one starts. */
const shifts = [['before', 'the period before'], ['300000', '5 min earlier'], ['900000', '15 min earlier'], ['1800000', '30 min earlier']];

/** @param {Context} c */
const kindOf = (c) => (c.query.get('kind') === 'allocations' ? 'allocations' : 'cpu');

/** @param {Context} c @returns {(perSecond: number) => string} */
const formatOf = (c) => (kindOf(c) === 'cpu' ? (nanos) => cpu(nanos / 1e9) + ' CPU' : (v) => bytes(v) + '/s');

/** @param {number} share */
const percent = (share) => `${(share * 100).toFixed(share < 0.0995 ? 1 : 0)}%`;

/** @param {Context} c */
export function show(c) {
  const actions = h('div', { class: 'actions' });
  const { box } = poll(c, () => load(c), (loaded) => view(c, loaded, actions), 0);
  return [h('div', { class: 'page' }, h('h1', null, 'Profiles'), actions), box];
}

/** @param {Context} c @returns {Promise<Loaded>} */
async function load(c) {
  await c.get('/processes'); // Fails if the user may not describe the cluster.
  const range = timeRange(c), id = c.query.get('process') ?? '', compare = c.query.get('compare');
  /** @type {Charts} */
  let charts = await c.get('/charts' + query({ process: id, last: hourMs }));
  const to = range.to ?? charts.to, from = range.from ?? to - Math.min(range.last ?? hourMs, hourMs);
  const process = id ? charts.processes.find((p) => p.id === id)
    : highest(charts, charts.charts.find((chart) => chart.id === 'cpu'), from, to, (p) => p.profiled) ?? charts.processes.at(0);
  if (!process?.profiled) return { charts, process, from, to };
  if (!id) charts = await c.get('/charts' + query({ process: process.id, last: hourMs }));
  updateQuery({ process: process.id });
  /** @type {(process: string, shift: number) => Promise<Profile>} */
  const get = async (process, shift) => withRequestTypes(
    await c.get('/profile' + query({ process, kind: kindOf(c), from: from - shift, to: to - shift })));
  try {
    const profile = await get(process.id, 0);
    const before = to - (profile.from || from); // The profile can start before the range.
    const shift = compare === 'before' ? before : Number(compare);
    const baseline = !compare ? undefined : await (shift ? get(process.id, shift) : get(compare, 0));
    return { charts, process, profile, baseline, from, to };
  } catch (err) {
    return { charts, process, failure: errorMessage(err), from, to };
  }
}

/** @param {Context} c @param {Loaded} loaded @param {HTMLElement} actions Receives the links of the heading. */
function view(c, { charts, process, profile, baseline, failure, from, to }, actions) {
  const kind = kindOf(c), range = timeRange(c), compare = c.query.get('compare') ?? '';
  if (!process && c.query.get('process')) return empty('No broker or service has this ID.');
  if (!process) return empty('No broker has reported yet. Profiles require Moldau brokers.');
  const kinds = h('div', { class: 'seg', role: 'group', 'aria-label': 'Kind of profile' }, [['cpu', 'CPU'], ['allocations', 'Allocations']].map(([id, name]) => (
    button(name, () => navigate(withQuery({ kind: id, label: '' })), { 'aria-pressed': String(id === kind) }))));
  const tools = h('div', { class: 'tools' }, processPicker(charts.processes, process.id), kinds, rangePicker(c, hourMs));
  render(actions,
    h('a', { class: 'button', href: processLink(c, process) + query(range) }, 'Charts'),
    process.kind === 'broker' ? h('a', { class: 'button', href: link(c, 'requests') + query({ process: process.id, ...range }) }, 'Requests') : null,
    profile?.stacks.length ? h('a', { class: 'button', download: true, title: 'For go tool pprof', href: apiUrl(c, '/profile/download' + query({ process: process.id, kind, from: profile.from, to: profile.to })) }, 'Download') : null);
  if (!process.profiled) return [tools, empty(`${processName(process)} keeps no profiles. Set moldau.profiling.enable=true, and restart it.`)];
  const chart = charts.charts.find(({ id }) => id === (kind === 'cpu' ? 'cpu' : 'memory'));
  const timeline = chart && charts.times.length > 1 ? h('div', { class: 'card chart' }, h('h2', null, chart.title, ' ', h('small', { class: 'hide-s' }, '· drag to select another time')), new Plot({
    ...plotData(c, charts, chart, false), highlight: range.from ? [from, to] : undefined, select: (from, to) => navigate(withQuery({ from, to, last: '' })),
  })) : null;
  const others = charts.processes.filter((p) => p.profiled && p.kind === process.kind && p.id !== process.id).map((p) => [p.id, processName(p)]);
  const comparison = h('select', { 'aria-label': 'Compare with', onchange: () => navigate(withQuery({ compare: comparison.value })) },
    h('option', { value: '' }, 'No comparison'), [...shifts, ...others].map(([value, name]) => h('option', { value, selected: value === compare }, 'Compare with ' + name)));
  if (!profile?.stacks.length) {
    const text = failure?.replace(/^./, (first) => first.toUpperCase()) ?? `${processName(process)} has no samples in this time range. It keeps the last hour since its start.`;
    return [tools, h('div', { class: 'profile' }, timeline, empty(text, compare ? comparison : null))];
  }
  return [tools, explorer(c, profile, baseline, timeline, comparison)];
}

/**
 * Returns the rates of the queries, connectors and subsystems, highest first. An ID is the label's name and value.
 * @param {Profile} profile
 */
function labelRates(profile) {
  /** @type {Map<string, {id: string, kind: string, name: string, about: string, rate: number}>} */
  const all = new Map();
  for (const stack of profile.stacks) {
    const share = shareOf(profile.labelSets[stack.l]), { id } = share;
    const entry = all.get(id) ?? { ...share, rate: 0 };
    entry.rate += stack.v / seconds(profile);
    all.set(id, entry);
  }
  return [...all.values()].sort((a, b) => b.rate - a.rate);
}

/**
 * Creates the flame graph with its filters and tables.
 * @param {Context} c @param {Profile} profile @param {Profile | undefined} requested The profile to compare with.
 * @param {HTMLElement | null} timeline @param {HTMLElement} comparison
 */
function explorer(c, profile, requested, timeline, comparison) {
  const format = formatOf(c), rates = labelRates(profile), total = rates.reduce((sum, { rate }) => sum + rate, 0);
  const baseline = requested?.to ? requested : undefined;
  const graphBox = h('div'), functionBox = h('div'), labelBox = h('ul', { class: 'shares' }), found = h('small', { role: 'status' });
  const search = h('input', { type: 'search', placeholder: 'Search functions', 'aria-label': 'Search functions', value: c.query.get('find') ?? '', oninput: () => find() });
  const filter = h('select', { 'aria-label': 'Filter', onchange: () => draw(filter.value) },
    h('option', { value: '' }, 'All samples'), rates.map(({ id, kind, name }) => h('option', { value: id }, `${name} ${kind}`)));
  let find = () => {};
  /** @param {string} label */
  const draw = (label) => {
    filter.value = label;
    updateQuery({ label });
    const root = callTree(profile, baseline, (labels) => !label || shareOf(labels).id === label);
    const describe = (/** @type {Frame} */ f) => `${percent(f.value / root.value)} · ${format(f.value)}` + (baseline ? ` · compared with ${format(f.base)}` : '');
    const graph = flameGraph(root, { compared: !!baseline, describe });
    render(graphBox, graph.element);
    render(labelBox, rates.slice(0, labelsMax).map(({ id, kind, name, about, rate }) => h('li', null,
      h('button', { 'aria-pressed': String(id === label), 'data-key': id, onclick: () => draw(id === label ? '' : id) },
        h('span', { title: about || name }, name, ' ',
          h('small', null, kind || about.replace(/^./, (s) => s.toLowerCase()))),
        usageBar(Math.min(rate / total, 1), percent(rate / total)), h('b', null, percent(rate / total))))));
    find = () => {
      const text = search.value.trim().toLowerCase();
      updateQuery({ find: search.value });
      graph.find(text);
      found.textContent = text ? `${percent(matching(root, text) / root.value)} match` : '';
      render(functionBox, functionTable(root, text, !!baseline, format));
    };
    find();
  };
  draw(rates.find(({ id }) => id === c.query.get('label'))?.id ?? '');
  const key = baseline ? [['more much', 'More'], ['same', 'Similar'], ['less much', 'Less']] : [['own', 'Moldau'], ['dependency', 'Libraries'], ['runtime', 'Go']];
  const labeled = kindOf(c) === 'cpu'; // Go does not label allocations.
  return h('div', { class: 'profile' },
    h('div', { class: 'profile-top' }, timeline, labeled ? h('div', { class: 'card' }, h('h2', null, 'Share of the CPU time'), labelBox) : null),
    requested && !baseline ? h('p', { class: 'note' }, 'There is no profile to compare with for that time.') : null,
    h('div', { class: 'card' },
      h('div', { class: 'tools flame-tools' }, search, labeled ? filter : null, comparison, found, h('span', { class: 'grow' }),
        h('ul', { class: 'legend flame-key' }, key.map(([color, name]) => h('li', null, h('i', { class: color }), name)))),
      graphBox,
      h('small', null, period(profile.from, profile.to), baseline ? `, compared with ${period(baseline.from, baseline.to)}` : '', '. Click a frame to zoom in.')),
    functionBox);
}

/**
 * Lists the functions that use the most themselves, without their callees. A comparison lists the largest changes.
 * @param {Frame} root @param {string} search @param {boolean} compared @param {(v: number) => string} format
 */
function functionTable(root, search, compared, format) {
  /** @type {Map<string, {name: string, self: number, base: number}>} */
  const all = new Map();
  for (const frames = [root]; frames.length;) {
    const { name, self, selfBase, children } = /** @type {Frame} */ (frames.pop()), sum = all.get(name) ?? { name, self: 0, base: 0 };
    all.set(name, { name, self: sum.self + self, base: sum.base + selfBase });
    frames.push(...children.values());
  }
  const size = (/** @type {{self: number, base: number}} */ f) => Math.abs(f.self - f.base);
  const top = [...all.values()].filter((f) => size(f) > 0 && f.name !== root.name && (!search || matches(f.name, search))).sort((a, b) => size(b) - size(a)).slice(0, functionsMax);
  if (!top.length) return null;
  return table(['Function, without its callees', { text: 'Share', class: 'num' }, { text: compared ? 'Change' : 'Rate', class: 'num' }], top.map((f) => [
    h('code', { class: 'wrap', title: f.name }, shortName(f.name)), percent(f.self / root.value), (compared ? (f.self > f.base ? '+' : '−') : '') + format(size(f)),
  ]), { label: 'Functions' });
}
