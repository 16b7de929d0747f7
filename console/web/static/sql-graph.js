// The graph of streams, tables and persistent queries. Data flows from top to bottom.
/** @import { Context } from './page.js' */
/** @import { SqlCatalog, SqlQuery, SqlSource } from './types.js' */
import { query } from './api.js';
import { h, svg } from './dom.js';
import { count, number, rate, time } from './format.js';
import { empty, link, poll, table } from './page.js';

/** @typedef {{id: string, inputs: Vertex[], source?: SqlSource, query?: SqlQuery, layer: number, x: number}} Vertex */

const width = 224, height = 58, gapX = 16, gapY = 30, pollMs = 2000;

/**
 * Returns a push query on a source.
 * @param {SqlSource} source
 */
export const selectFrom = (source) => 'SELECT * FROM `' + source.name + '` EMIT CHANGES;';

/** @param {Context} c */
export function graph(c) {
  /** @type {Map<string, {at: number, processed: number, rate?: number}>} */
  const samples = new Map();
  const load = async () => {
    /** @type {SqlCatalog} */
    const { sources, queries } = await c.get('/sql');
    const at = performance.now();
    for (const { id, stats: { processedRecords: processed } } of queries) {
      const last = samples.get(id);
      if (!last || at - last.at > pollMs / 2) samples.set(id, { at, processed, rate: last && Math.max(0, processed - last.processed) * 1000 / (at - last.at) });
    }
    return { sources, queries, rates: Object.fromEntries(queries.map((q) => [q.id, samples.get(q.id)?.rate])) };
  };
  return poll(c, load, ({ sources, queries, rates }) => (sources.length
    ? [h('div', { class: 'sql-graph' }, components(sources, queries).map((vertices) => drawing(c, vertices, rates))), errors(queries)]
    : empty('No streams or tables yet.', h('a', { class: 'button', href: link(c.cluster, 'sql') }, 'Open the editor'))), pollMs).box;
}

/**
 * Returns the connected parts of the graph, the largest first.
 * @param {SqlSource[]} sources @param {SqlQuery[]} queries
 */
function components(sources, queries) {
  /** @type {Map<string, Vertex>} */
  const byName = new Map(sources.map((source) => [source.name, { id: source.name, source, inputs: [], layer: -1, x: 0 }]));
  let parts = [...byName.values()].map((v) => [v]);
  for (const q of queries) {
    const known = (/** @type {string[]} */ names) => names.flatMap((name) => byName.get(name) ?? []);
    /** @type {Vertex} */
    const vertex = { id: q.id, query: q, inputs: known(q.sources), layer: -1, x: 0 };
    for (const sink of known(q.sinks)) sink.inputs.push(vertex);
    const ends = known([...q.sources, ...q.sinks]), touches = (/** @type {Vertex[]} */ part) => part.some((v) => ends.includes(v));
    parts = [...parts.filter((part) => !touches(part)), [...parts.filter(touches).flat(), vertex]];
  }
  return parts.sort((a, b) => b.length - a.length);
}

/**
 * Assigns each vertex the layer below its inputs, and a place near them. INSERT INTO can close a cycle,
 * whose last edge then points upward.
 * @param {Vertex[]} vertices
 */
function layOut(vertices) {
  /** @param {Vertex} v @returns {number} */
  const layerOf = (v) => {
    if (v.layer < 0) {
      v.layer = 0;
      v.layer = Math.max(-1, ...v.inputs.map(layerOf)) + 1;
    }
    return v.layer;
  };
  const layers = Math.max(...vertices.map(layerOf)) + 1;
  const wanted = (/** @type {Vertex} */ v) => v.inputs.reduce((sum, input) => sum + input.x, 0) / (v.inputs.length || 1);
  for (let layer = 0; layer < layers; layer++) {
    let free = 0;
    for (const v of vertices.filter((v) => v.layer === layer).sort((a, b) => wanted(a) - wanted(b))) {
      v.x = Math.max(free, wanted(v));
      free = v.x + width + gapX;
    }
  }
  return { width: Math.max(...vertices.map((v) => v.x)) + width, height: layers * (height + gapY) - gapY };
}

/** @param {Context} c @param {Vertex[]} vertices @param {Record<string, number | undefined>} rates */
function drawing(c, vertices, rates) {
  const size = layOut(vertices), top = (/** @type {Vertex} */ v) => v.layer * (height + gapY);
  const edges = vertices.flatMap((v) => v.inputs.map((input) => {
    const x1 = input.x + width / 2, y1 = top(input) + height, x2 = v.x + width / 2, y2 = top(v) - 1;
    return svg('path', { class: 'line muted', fill: 'none', d: `M${x1} ${y1}C${x1} ${y1 + gapY / 2} ${x2} ${y2 - gapY} ${x2} ${y2}m-4 -5l4 5l4 -5` });
  }));
  const cards = vertices.sort((a, b) => a.layer - b.layer || a.x - b.x).map((v) => {
    const statement = v.source ? selectFrom(v.source) : 'EXPLAIN `' + v.id + '`;';
    return h('a', { class: v.source ? 'vertex source' : 'vertex', href: link(c.cluster, 'sql') + query({ q: statement }),
      title: v.id + (v.inputs.length ? ', from ' + v.inputs.map((input) => input.id).join(', ') : ''),
      style: { left: v.x + 'px', top: top(v) + 'px', width: width + 'px', height: height + 'px' } },
    v.source ? sourceCard(v.source) : v.query && queryCard(v.query, rates[v.id]));
  });
  return h('div', { class: 'card', tabindex: 0, role: 'region', 'aria-label': 'Graph of ' + vertices[0].id },
    h('div', { style: { width: size.width + 'px', height: size.height + 'px' } }, svg('svg', { ...size, 'aria-hidden': 'true' }, edges), cards));
}

/** @param {SqlSource} s */
const sourceCard = (s) => [h('b', null, s.name), h('small', null, s.kind.toLowerCase(), s.rate === undefined ? '' : ` · ${rate(s.rate)}/s`, ` · ${s.topic}`)];

/** @param {SqlQuery} q @param {number | undefined} perSecond */
function queryCard({ id, state, stats }, perSecond) {
  const failed = stats.processingErrors + stats.failures;
  return [
    h('span', null, h('span', { class: 'dot' + (state === 'ERROR' ? ' bad' : state === 'PAUSED' ? ' unknown' : failed + stats.lateRecords ? ' warn' : '') }), ' ', id),
    h('small', null, state === 'RUNNING' ? (perSecond === undefined ? 'running' : rate(perSecond) + '/s') : state.toLowerCase(), ` · lag ${number(stats.lag)}`,
      failed ? [' · ', h('span', { class: 'error' }, count(failed, 'error'))] : null,
      stats.lateRecords ? [' · ', h('span', { class: 'error' }, `${number(stats.lateRecords)} late`)] : null),
  ];
}

/** @param {SqlQuery[]} queries */
function errors(queries) {
  const recent = queries.flatMap((q) => q.errors.map((e) => ({ id: q.id, ...e }))).sort((a, b) => b.timestamp - a.timestamp).slice(0, 20);
  return recent.length ? [h('h2', { class: 'section' }, 'Recent errors'),
    table([{ text: 'Time', class: 'nowrap hide-s' }, 'Query', 'Error'], recent.map((e) => [time(e.timestamp), h('span', { class: 'wrap' }, e.id), h('span', { class: 'wrap' }, e.errorMessage)]), { label: 'Recent errors' })] : null;
}
