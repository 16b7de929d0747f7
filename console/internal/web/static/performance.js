// The charts of the cluster, a broker or a service, and the time range that the performance pages share.
/** @import { Params } from './api.js' */
/** @import { Context } from './page.js' */
/** @import { Mark, PlotData } from './plot.js' */
import { query } from './api.js';
import { wholeSteps } from './charts.js';
import { h, render } from './dom.js';
import { bytes, number, rate } from './format.js';
import { errorView, link, navigate, poll } from './page.js';
import { Plot } from './plot.js';
import { wallClock, zoneLabel } from './zone.js';

/**
 * A broker or an instance of a service.
 * @typedef {object} Process
 * @property {string} id
 * @property {string} kind
 * @property {string} name
 * @property {string} [url]
 * @property {number} [node]
 * @property {'ready' | 'unready' | 'down' | 'unreachable' | 'stopped'} state
 * @property {string} [reason]
 * @property {number} startMs
 * @property {boolean} profiled
 * @property {number} cores
 * @property {number} memory
 */
/** @typedef {{name: string, process?: string, tone?: string, values: (number | null)[]}} ChartLine */
/** @typedef {{id: string, title: string, unit: string, lines: ChartLine[]}} Chart */
/**
 * @typedef {{from: number, to: number, times: number[], charts: Chart[], marks: Mark[], processes: Process[],
 *   omitted?: Record<string, number | undefined>}} Charts
 */

const short = new Intl.NumberFormat('en', { maximumSignificantDigits: 3, maximumFractionDigits: 3, roundingPriority: 'lessPrecision' });

/** @param {number} ms */
export const latency = (ms) => (ms >= 1000 ? `${short.format(ms / 1000)} s` : `${short.format(ms)} ms`);

/** Formats CPU usage. One busy core is 100%. @param {number} cores */
export const cpu = (cores) => (cores < 0 ? 'unknown' : `${short.format(cores < 0.01 ? Math.round(cores * 1e4) / 100 : Math.round(cores * 1e3) / 10)}%`);

/** @type {Record<string, Pick<PlotData, 'format' | 'steps'>>} */
const units = {
  bytes: { format: bytes, steps: wholeSteps }, 'bytes/s': { format: (v) => bytes(v) + '/s', steps: wholeSteps },
  count: { format: number, steps: wholeSteps }, 'count/s': { format: (v) => rate(v) + '/s' },
  ms: { format: latency }, cores: { format: cpu },
};

/** @type {[number, string][]} */
const ranges = [[300e3, '5 min'], [900e3, '15 min'], [3600e3, '1 h'], [21600e3, '6 h'], [86400e3, '24 h']];
let last = 900e3; // The length of the range that ends at present. It remains while the user changes pages.

/**
 * Returns the time range of a page as parameters.
 * @param {Context} c
 * @returns {{last?: number, from?: number, to?: number}}
 */
export function timeRange(c) {
  const [from, to] = ['from', 'to'].map((name) => Math.floor(Number(c.query.get(name))));
  if (from > 0 && to > from && to < 1e13) return { from, to };
  last = ranges.find(([ms]) => ms === Number(c.query.get('last')))?.[0] ?? last;
  return { last };
}

/** @param {number} at */
export const clock = (at) => wallClock(at).slice(11);

/** @param {number} from @param {number} to */
export const period = (from, to) => `${clock(from)} to ${clock(to)} ${zoneLabel(to)}`;

/** Returns the current URL with other parameters. @param {Params} changes */
export const withQuery = (changes) => location.pathname + query({ ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });

/**
 * Creates the links that select the time range.
 * @param {Context} c @param {number} [msMax]
 */
export function rangePicker(c, msMax = Infinity) {
  const range = timeRange(c);
  const choice = (/** @type {number} */ ms, /** @type {string} */ name) => {
    const a = h('a', { href: withQuery({ last: ms, from: '', to: '' }), 'aria-current': ms === range.last ? 'true' : null }, name);
    a.addEventListener('click', () => a.setAttribute('href', withQuery({ last: ms, from: '', to: '' }))); // Other parameters may have changed.
    return a;
  };
  return h('nav', { class: 'seg', 'aria-label': 'Time range' },
    range.from && range.to ? h('a', { 'aria-current': 'true' }, period(range.from, range.to)) : null,
    ranges.filter(([ms]) => ms <= msMax).map(([ms, name]) => choice(ms, name)));
}

/** @type {Record<string, string | undefined>} */
const serviceNames = { registry: 'Schema Registry', connect: 'Connect', sql: 'SQL', console: 'Console', rest: 'REST Proxy', mirror: 'Mirror', balancer: 'Balancer' };

/** @param {Process} p */
export const serviceName = (p) => (Object.hasOwn(serviceNames, p.kind) && serviceNames[p.kind]) || p.kind;

/** Returns the name of a process for display, such as "SQL on node 1". @param {Process} p */
export const processName = (p) => (p.name.startsWith(p.kind + ' ') ? serviceName(p) + p.name.slice(p.kind.length) : p.name);

/** Returns the URL of the page of a broker or service. @param {Context} c @param {Process} p */
export const processLink = (c, p) => (p.kind === 'broker' ? link(c, 'nodes', String(p.node)) : link(c, 'services', p.id));

/**
 * Returns the process whose line has the highest value in a time range.
 * @param {Charts} data @param {Chart | undefined} chart @param {number} from @param {number} to
 * @param {(p: Process) => boolean} eligible
 */
export function highest({ times, processes }, chart, from, to, eligible) {
  const within = (/** @type {number} */ i) => times[i] >= from && (times[i - 1] ?? 0) <= to;
  const peak = (/** @type {Process} */ p) => Math.max(-1, ...chart?.lines.find((line) => line.process === p.id)?.values.map((v, i) => (within(i) ? v ?? -1 : -1)) ?? []);
  return processes.filter(eligible).sort((a, b) => peak(b) - peak(a)).at(0);
}

/**
 * Opens the page that explains a spike: the flame graph of the process that caused it, or else the requests.
 * @param {Context} c @param {Charts} data @param {Chart} chart @param {string} process @param {number} from @param {number} to
 */
function explain(c, data, chart, process, from, to) {
  const byProcess = chart.lines.some((line) => line.process);
  const cause = process ? data.processes.find((p) => p.id === process)
    : highest(data, byProcess ? chart : data.charts.find(({ id }) => id === 'cpu'), from, to, (p) => byProcess || p.kind === 'broker');
  if (!cause) return;
  const page = cause.profiled || cause.kind !== 'broker' ? 'profiles' : 'requests';
  navigate(link(c, page) + query({ process: cause.id, kind: chart.id === 'memory' && page === 'profiles' ? 'allocations' : '', from, to }));
}

/**
 * Returns the data of a plot. A process has the same color in all charts.
 * @param {Context} c @param {Charts} data @param {Chart} chart @param {boolean} linked Whether lines link to their processes.
 * @returns {PlotData}
 */
export function plotData(c, { times, marks, processes, omitted }, chart, linked) {
  const lines = chart.lines.map(({ name: reported, values, process, tone }) => {
    const named = processes.find((p) => p.name === reported), name = named ? processName(named) : reported;
    const i = processes.findIndex((p) => p.id === process);
    if (i < 0) return { name, values, tone };
    return { name, values, color: i, href: linked ? processLink(c, processes[i]) + query(timeRange(c)) : undefined };
  });
  return { title: chart.title, times, marks, lines, omitted: omitted?.[chart.id], ...units[chart.unit] };
}

/** @param {Mark[]} marks */
const events = (marks) => (marks.length ? h('div', { class: 'card' }, h('h2', null, 'Events'), h('ul', { class: 'events', tabindex: 0, 'aria-label': 'Events' },
  marks.toReversed().map((mark) => h('li', null, h('i', { class: 'mark ' + mark.kind }), h('time', null, clock(mark.at)), ' ', h('span', null, mark.text))))) : null);

/**
 * Creates the charts of a process, or of the cluster.
 * @param {Context} c
 * @param {string} [process]
 */
export function performanceCharts(c, process = '') {
  const range = timeRange(c), grid = h('div', { class: 'charts' }), below = h('div'), links = h('div', { class: 'chart-links' }), hint = h('small', { class: 'hide-s' });
  /** @type {Map<string, Plot>} The plots outlive a refresh, so that it does not disturb the cursor. */
  const plots = new Map();
  /** @param {Charts} data */
  const update = (data) => {
    const own = data.processes.filter((p) => !process || p.id === process), profiled = own.some((p) => p.profiled), brokers = own.some((p) => p.kind === 'broker');
    const to = (/** @type {string} */ page, /** @type {string} */ text) => h('a', { class: 'button', href: link(c, page) + query({ process, ...range }) }, text);
    render(links, brokers ? to('requests', 'Slow requests and busiest clients') : null, own.length ? to('profiles', 'Flame graph') : null);
    hint.textContent = profiled ? 'Drag over a spike to open its flame graph.' : brokers ? 'Drag over a spike to see its requests.' : '';
    render(below, events(data.marks));
    const charts = data.times.length < 2 ? [] : data.charts;
    if (charts.map(({ id }) => id).join() !== [...plots.keys()].join() || !charts.length) {
      plots.clear();
      render(grid, charts.length ? null : h('div', { class: 'card' }, h('p', { class: 'empty' }, range.from ? 'The console has no data for this time range.'
        : process && !own.length ? 'No data yet. Only Moldau processes report these figures.' : 'Collecting data…')));
    }
    for (const chart of charts) {
      const shown = { ...plotData(c, data, chart, !process), select: own.length ? explain.bind(null, c, data, chart, process) : undefined };
      const plot = plots.get(chart.id) ?? new Plot(shown);
      if (plots.has(chart.id)) plot.update(shown);
      else grid.append(h('div', { class: 'card chart', 'data-chart': chart.id }, h('h2', null, chart.title), plot));
      plots.set(chart.id, plot);
    }
    return null;
  };
  const failed = (/** @type {unknown} */ err, /** @type {() => void} */ retry) => (plots.size ? null : errorView(err, retry));
  const { box } = poll(c, () => c.get('/charts' + query({ process, ...range })), update, range.last && range.last > 3600e3 ? 30_000 : 3000, failed);
  return h('section', { class: 'performance', 'aria-label': 'Charts' }, h('div', { class: 'tools' }, rangePicker(c), hint, h('span', { class: 'grow' }), links), box, grid, below);
}

/**
 * Creates a list of processes that reloads the page with a parameter.
 * @param {Process[]} processes @param {string} selected @param {string} [all] The name of the choice that selects no process.
 */
export function processPicker(processes, selected, all) {
  const picker = h('select', { 'aria-label': 'Process', onchange: () => navigate(withQuery({ process: picker.value, label: '' })) },
    all ? h('option', { value: '' }, all) : null, processes.map((p) => h('option', { value: p.id, selected: p.id === selected }, processName(p))));
  return picker;
}
