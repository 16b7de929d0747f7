// The parts that the Data flow page and the page of a topic share.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { TimeLag } from './types.js' */
import { query } from './api.js';
import { h } from './dom.js';
import { number, rate, timeLag } from './format.js';
import { graphRenderer, tones } from './graph.js';
import { link, table } from './page.js';

/** @typedef {TimeLag & {records: number}} FlowLag */
/**
 * @typedef {{id: string, kind: string, name: string, health: string, state?: string, error?: string, rate?: number, lag?: FlowLag,
 *   hasRecords?: boolean, sql?: string[], incomplete?: string, selected?: boolean, more?: number}} FlowNode
 */
/** @typedef {{what: string, reason: string}} FlowGap */
/** @typedef {{node: FlowNode, role: string, lag?: FlowLag}} FlowUse */
/** @typedef {{node: FlowNode, inputs: FlowUse[], outputs: FlowUse[], downstream: FlowNode[], gaps: FlowGap[]}} FlowUses */
/**
 * @typedef {{nodes: FlowNode[], edges: {from: string, to: string, role: string}[], gaps: FlowGap[], omitted: number, unconnected: number,
 *   health: Record<string, number | undefined>, focus?: FlowUses}} Flow
 */

const rowsMax = 100;

export const unlisted = 'Plain producers, consumers without a group and mirrors to other clusters are not shown.';

/** @type {Record<string, string>} */
const edgeStyles = { 'writes dead letters': 'dead-letters', 'stores state': 'stored' };

/** @param {string} text */
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {Context} c @param {string} id */
export const focusLink = (c, id) => link(c, 'flow') + query({ focus: id, internal: new URLSearchParams(location.search).get('internal') });

/**
 * Returns the address of a node's own page.
 * @param {Context} c @param {FlowNode} node
 */
export function pageLink(c, { id, name, kind }) {
  if (kind === 'share group') return link(c, 'queues', name);
  const type = id.slice(0, id.indexOf(':'));
  if (type === 'query') return link(c, 'sql') + query({ q: 'EXPLAIN `' + name.replaceAll('`', '``') + '`;' });
  return type === 'mirror' ? link(c, 'mirrors') : link(c, type + 's', name);
}

/** @param {FlowNode} node */
export const stateTag = ({ state, health }) => (state ? h('span', { class: 'tag ' + (tones[health] || 'on') }, state) : null);

/** @param {FlowNode} node */
export const figures = (node) => [node.rate === undefined ? '' : rate(node.rate) + '/s', node.lag ? 'lag ' + number(node.lag.records) : ''];

/** @param {FlowNode} node */
function status(node) {
  const [perSecond, lag] = figures(node);
  const parts = node.health === 'ok' ? [perSecond || node.state, lag] : [node.state, node.rate ? perSecond : '', lag];
  return parts.filter(Boolean).join(' · ');
}

/**
 * Returns a function that draws the nodes of a response.
 * @param {Context} c
 */
export function flowRenderer(c) {
  const draw = graphRenderer();
  return (/** @type {Flow} */ { nodes, edges }) => {
    const deadLetters = new Set(edges.filter((e) => e.role === 'writes dead letters').map((e) => e.to));
    return draw(nodes.map((node) => ({
      ...node,
      kind: deadLetters.has(node.id) ? 'Dead letter topic' : capitalize(node.kind),
      href: focusLink(c, node.id),
      stores: node.kind === 'topic',
      status: [status(node), deadLetters.has(node.id) && node.hasRecords ? ' · has messages' : null, node.incomplete ? h('i', null, 'may use more topics') : null],
    })), edges.map((e) => ({ ...e, style: edgeStyles[e.role] })));
  };
}

/** @param {FlowGap[]} gaps @param {string} title */
export function gapNote(gaps, title) {
  if (!gaps.length) return null;
  return h('div', { class: 'note gaps wrap' }, h('b', null, title), h('ul', null, gaps.map((gap) => h('li', null, `${capitalize(gap.what)}: ${gap.reason}`))));
}

/** @param {Context} c @param {FlowNode} node @param {string} [note] @returns {Child} */
export const nameCell = (c, node, note) => [
  h('a', { href: pageLink(c, node) }, h('b', null, node.name)),
  h('div', { class: 'muted' }, capitalize(node.kind), note ? ' · ' + note : null),
  node.error ? h('div', { class: 'muted long' }, node.error) : null,
];

/**
 * Lists the inputs and the outputs of a node.
 * @param {Context} c @param {FlowUses} uses @returns {Child}
 */
export function useTables(c, { node, inputs, outputs, gaps }) {
  const isTopic = node.kind === 'topic';
  const head = ['Name', 'State', { text: 'Messages/s', class: 'num hide-s' }, { text: 'Lag (messages)', class: 'num' }, { text: 'Lag (time)', class: 'num hide-s' }];
  const row = (/** @type {FlowUse} */ use) => [
    nameCell(c, use.node, edgeStyles[use.role] && use.role), stateTag(use.node), use.node.rate === undefined ? '–' : rate(use.node.rate),
    use.lag ? number(use.lag.records) : '–', use.lag && use.lag.records >= 0 ? timeLag(use.lag) : '–',
  ];
  const section = (/** @type {string} */ label, /** @type {FlowUse[]} */ list) => [
    h('h2', { class: 'section' }, label),
    list.length ? table(head, list.slice(0, rowsMax).map(row), { label }) : h('p', { class: 'muted' }, gaps.length ? 'Unknown.' : 'None found.'),
    list.length > rowsMax ? h('p', { class: 'pager muted' }, `Showing ${rowsMax} of ${number(list.length)}, with problems first.`) : null,
  ];
  return h('div', { class: 'uses' },
    section(isTopic ? 'Written by' : 'Reads', inputs),
    section(isTopic ? 'Read by' : 'Writes', outputs),
    node.sql ? [h('h2', { class: 'section' }, 'Defined in SQL as'), h('p', { class: 'wrap' }, node.sql.join(', '))] : null);
}
