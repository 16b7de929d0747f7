// The SQL page: an editor with live results, and the graph of streams, tables and queries.
/** @import { Context } from './page.js' */
/** @import { SqlCatalog, SqlEvent, SqlFailure, SqlSource, TopicList } from './types.js' */
import { query, stream } from './api.js';
import { button, errorMessage, h, render } from './dom.js';
import { number } from './format.js';
import { apiUrl, link, poll, updateQuery } from './page.js';
import { createEditor } from './sql-editor.js';
import { graph, selectFrom } from './sql-graph.js';
import { remember, showHistory } from './sql-history.js';
import { resultTable } from './sql-results.js';
import { sessionControls } from './sql-session.js';

/** @typedef {ReturnType<typeof createEditor>} Editor */

/** The text of the editor, which survives a visit to another page. A statement can contain secrets, so it is not stored. */
let draft = '';

/** @param {Context} c */
export function show(c) {
  const onGraph = c.parts[0] === 'graph';
  return [
    h('div', { class: 'page' }, h('h1', null, 'SQL')),
    h('nav', { class: 'tabs', 'aria-label': 'SQL' },
      h('a', { href: link(c.cluster, 'sql'), 'aria-current': onGraph ? null : 'page' }, 'Editor'),
      h('a', { href: link(c.cluster, 'sql', 'graph'), 'aria-current': onGraph ? 'page' : null }, 'Graph')),
    onGraph ? graph(c) : editor(c),
  ];
}

/** @param {Context} c */
function editor(c) {
  const linked = c.query.get('q') ?? '';
  if (!draft.trim()) draft = linked;
  updateQuery({ q: '' }); // Back must not insert it again.
  const session = sessionControls(c.cluster);
  const results = h('div', { class: 'sql-results' }), status = h('small', { role: 'status' }, 'Ctrl+Enter runs the selection, or everything. Ctrl+Space completes.');
  /** @type {AbortController | undefined} */
  let running;
  const run = async () => {
    const own = (running = new AbortController());
    action.textContent = 'Stop';
    status.textContent = 'Running…';
    status.textContent = await execute(c, input, session, results, AbortSignal.any([own.signal, c.signal]));
    running = undefined;
    action.textContent = 'Run';
  };
  const toggle = () => (running ? running.abort() : run());
  const action = button('Run', toggle, { class: 'main' });
  /** @type {Editor} */
  const input = createEditor(draft, { change: (text) => (draft = text), run: toggle, stop: () => running?.abort() }, c.signal);
  if (linked && draft !== linked) input.append(linked); // It is selected, so Run does not repeat the draft.
  const insert = (/** @type {SqlSource} */ source) => input.append(selectFrom(source));
  const load = async () => {
    /** @type {SqlCatalog} */
    const catalog = await c.get('/sql');
    input.setCatalog(catalog);
    return catalog.sources.map((s) => ({ ...s, rate: 0 }));
  };
  return h('div', { class: 'sql' },
    h('div', null, input.element,
      h('div', { class: 'tools' }, action, session.start,
        button('History', () => showHistory(c, input.append)), status),
      session.list, results),
    h('aside', { 'aria-label': 'Streams, tables and topics' }, poll(c, load, (sources) => sourceList(sources, insert)).box, topicList(c, input)));
}

/** @param {SqlSource[]} sources @param {(source: SqlSource) => void} insert */
function sourceList(sources, insert) {
  return h('div', { class: 'card' }, h('h2', null, 'Streams and tables'),
    sources.length ? null : h('p', { class: 'muted' }, 'None yet. Use CREATE STREAM, or query a topic.'),
    sources.map((s) => h('details', null, h('summary', { class: 'wrap' }, s.name, ' ', h('small', null, s.kind.toLowerCase())),
      h('ul', null, s.columns.map((column) => h('li', { class: 'wrap' }, h('code', null, column.name), ' ', h('small', null, column.type + (column.key ? ' KEY' : ''))))),
      button('Insert a query', () => insert(s), { class: 'plain' }))));
}

/**
 * Lists the topics, which a query can read without a stream or table.
 * @param {Context} c @param {Editor} input
 */
function topicList(c, input) {
  const filter = h('input', { type: 'search', placeholder: 'Filter topics', 'aria-label': 'Filter topics' });
  /** @returns {Promise<{names: string[], total: number, q: string}>} */
  const load = async () => {
    const q = filter.value.trim();
    /** @type {TopicList} */
    const { topics, total } = await c.get('/topics' + query({ q }));
    return q === filter.value.trim() ? { names: topics.map((t) => t.name), total, q } : load(); // Responses can arrive in any order.
  };
  const item = (/** @type {string} */ name) => h('li', null,
    button(name, () => input.append('SELECT * FROM `' + name + '` LIMIT 100;'), { title: 'Insert a query', 'data-key': name }));
  const { box, refresh } = poll(c, load, ({ names, total, q }) => [
    total ? h('ul', null, names.map(item)) : h('p', { class: 'muted' }, q ? 'No topics match.' : 'No topics yet.'),
    total > names.length ? h('p', { class: 'muted' }, `Showing ${names.length} of ${number(total)}. Use the filter to find others.`) : null,
  ]);
  filter.addEventListener('input', refresh);
  return h('div', { class: 'card sql-topics' }, h('h2', null, 'Topics'), filter, box);
}

/**
 * Runs the selected text, or all text, and returns a description of the outcome.
 * @param {Context} c @param {Editor} input @param {ReturnType<typeof sessionControls>} session
 * @param {HTMLElement} results @param {AbortSignal} signal
 */
async function execute(c, input, session, results, signal) {
  const value = input.text(), { from, to } = input.selection();
  const ksql = from < to ? value.slice(0, from).replace(/[^\n]/gu, ' ') + value.slice(from, to) : value; // The spaces keep the positions of errors.
  /** @type {ReturnType<typeof resultTable> | undefined} */
  let table;
  let outcome = 'Done.', parsed = false;
  render(results);
  try {
    await stream(apiUrl(c, '/sql'), signal, (/** @type {SqlEvent} */ e) => {
      if (e.row || e.deleted) return table?.add(e.row ?? e.deleted ?? [], !e.row);
      if (e.warning) return results.append(h('p', { class: 'note wrap' }, 'Warning: ' + e.warning));
      if (e.begin && !parsed) remember(c, ksql.trim());
      parsed = true;
      if (e.begin) outcome = 'Done.';
      if (e.session && !session.update(e.session)) outcome = 'Done. The last statement has changed no setting.';
      table?.end();
      table = e.table && resultTable(e.table);
      if (table) results.append(table.box);
      if (e.text) dispatchEvent(new Event('changed'));
      if (e.text) results.append(h('p', { class: 'note good wrap' }, e.text));
      if (e.failure) {
        outcome = 'Failed.';
        results.append(failureView(e.failure, input));
      }
    }, { ksql, ...session.state });
  } catch (err) {
    outcome = signal.aborted ? 'Stopped.' : 'Failed.';
    if (!signal.aborted) results.append(h('p', { class: 'note bad wrap', role: 'alert' }, errorMessage(err)));
  }
  table?.end();
  return outcome;
}

/** @param {SqlFailure} failure @param {Editor} input */
function failureView({ message, line, column }, input) {
  const reveal = () => {
    const lines = input.text().split('\n');
    const at = lines.slice(0, line - 1).reduce((n, text) => n + text.length + 1, 0) + [...(lines[line - 1] ?? '')].slice(0, column - 1).join('').length;
    input.select(at, at); // Run would execute only a selected word.
  };
  return h('p', { class: 'note bad wrap', role: 'alert' }, button(`Line ${line}, column ${column}`, reveal, { class: 'plain' }), ': ', message);
}
