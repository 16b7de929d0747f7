// The Data flow page: one graph of connectors, topics, queries, applications, mirrors and groups.
/** @import { Child } from './dom.js' */
/** @import { Flow, FlowNode } from './flow-view.js' */
/** @import { Context } from './page.js' */
import { query } from './api.js';
import { h } from './dom.js';
import { capitalize, figures, flowRenderer, gapNote, nameCell, pageLink, stateTag, unlisted, useTables } from './flow-view.js';
import { count, number } from './format.js';
import { empty, link, navigate, poll, table, updateQuery } from './page.js';

/** @param {Context} c */
export function show(c) {
  const params = Object.fromEntries(['q', 'focus', 'problems', 'internal'].map((name) => [name, c.query.get(name) ?? '']));
  const draw = flowRenderer(c), everything = () => link(c, 'flow') + query({ internal: params.internal });
  /** @returns {Promise<Flow & {search: string}>} */
  const load = async () => {
    const search = query(params);
    /** @type {Flow} */
    const flow = await c.get('/flow' + search);
    return search === query(params) ? { ...flow, search } : load(); // The selection may have changed during the request.
  };
  const focusSelected = () => {
    const selected = box.querySelector('.vertex[aria-current]');
    if (selected instanceof HTMLElement) selected.focus();
  };
  let arrived = Boolean(params.focus);
  /** @param {Flow} flow @returns {Child} */
  const view = (flow) => {
    if (arrived) queueMicrotask(focusSelected);
    arrived = false;
    return [
      flow.focus ? focusCard(c, flow.focus.node, everything()) : summary(flow),
      gapNote(flow.focus?.gaps ?? flow.gaps, 'Parts of the data flow are unknown.'),
      flow.nodes.length ? draw(flow) : nothing(flow, params, everything()),
      h('p', { class: 'muted' }, unlisted, h('span', { class: 'hide-s' }, ' Arrow keys move between nodes, Enter focuses on one, and Escape shows all.')),
      flow.focus ? useTables(c, flow.focus) : problemTable(c, flow.nodes),
    ];
  };
  const { box, refresh } = poll(c, load, view);
  box.addEventListener('keydown', (e) => e.key === 'Escape' && navigate(everything()));
  /** @param {Record<string, string>} to */
  const change = async (to) => {
    if (c.signal.aborted) return;
    updateQuery(Object.assign(params, to));
    box.setAttribute('aria-busy', 'true');
    await refresh();
  };
  return [h('div', { class: 'page' }, h('h1', null, 'Data flow')), tools(params, change, focusSelected), box];
}

/** @param {Record<string, string>} params @param {(to: Record<string, string>) => Promise<void>} change @param {() => void} focusSelected */
function tools(params, change, focusSelected) {
  const input = h('input', { type: 'search', placeholder: 'Search the graph', 'aria-label': 'Search the graph', value: params.q });
  const search = () => change({ q: input.value.trim(), focus: '' });
  let debounce = 0;
  input.addEventListener('input', () => {
    clearTimeout(debounce);
    debounce = setTimeout(search, 200);
  });
  input.addEventListener('keydown', (e) => {
    if (e.key !== 'Enter') return;
    clearTimeout(debounce);
    search().then(focusSelected);
  });
  /** @param {string} name @param {string} label @param {Record<string, string>} [also] */
  const option = (name, label, also) => {
    const checkbox = h('input', { type: 'checkbox', checked: Boolean(params[name]) });
    checkbox.addEventListener('change', () => change({ ...also, [name]: checkbox.checked ? '1' : '' }));
    return h('label', { class: 'check' }, checkbox, label);
  };
  return h('div', { class: 'tools flow-tools' }, input, option('problems', 'Only problems', { focus: '' }), option('internal', 'Show internal topics'));
}

/** @param {Flow} flow */
function summary({ nodes, health, omitted, unconnected }) {
  const tag = (/** @type {string} */ tone, /** @type {string} */ text) => [h('span', { class: 'tag ' + tone }, text), ' '];
  return h('p', { class: 'summary muted' },
    health.failed ? tag('bad', `${number(health.failed)} failed`) : null,
    health.warning ? tag('warn', count(health.warning, 'warning')) : null,
    health.unknown ? tag('', `${number(health.unknown)} unknown`) : null,
    `Showing ${count(nodes.length, 'node')}. `,
    omitted ? `Search or select a node to reach ${number(omitted)} more. ` : null,
    unconnected ? `${count(unconnected, 'topic')} without a known writer or reader ${unconnected === 1 ? 'appears' : 'appear'} only in searches.` : null);
}

/** @param {Context} c @param {FlowNode} node @param {string} everything */
function focusCard(c, node, everything) {
  return h('div', { class: 'card flow-focus' },
    h('div', { class: 'wrap' },
      h('strong', null, node.name), ' ', stateTag(node),
      h('div', { class: 'muted' }, [capitalize(node.kind), ...figures(node)].filter(Boolean).join(' · ')),
      node.error ? h('p', { class: 'error' }, node.error) : null),
    h('a', { class: 'button', href: pageLink(c, node) }, 'Open ' + node.kind),
    h('a', { class: 'button', href: everything }, 'Show all'));
}

/** @param {Flow} flow @param {Record<string, string>} params @param {string} everything */
function nothing({ gaps }, params, everything) {
  const where = gaps.length ? 'the known part of the graph' : 'the graph';
  const back = h('a', { class: 'button', href: everything }, 'Show all');
  if (params.focus || params.q) return empty(`Nothing in ${where} matches “${params.focus || params.q}”.`, back);
  if (params.problems) return empty(`No problems in ${where}.`, back);
  return empty(`No connectors, queries, applications, mirrors or groups in ${where}.`);
}

/** @param {Context} c @param {FlowNode[]} nodes */
function problemTable(c, nodes) {
  const rows = ['failed', 'warning', 'unknown'].flatMap((health) => nodes.filter((n) => n.health === health)).map((n) => [nameCell(c, n), stateTag(n)]);
  return rows.length ? [h('h2', { class: 'section' }, 'Problems'), table(['Name', 'State'], rows, { label: 'Problems' })] : null;
}
