// Building blocks that all pages share: URLs, polling, tables, and empty and error states.
/** @import { Params } from './api.js' */
/** @import { Child } from './dom.js' */
/** @import { Session } from './types.js' */
import { apiRoot, clusterPath, link } from './address.js';
import { ApiError, query, request } from './api.js';
import { button, errorMessage, h, render } from './dom.js';
import { afterClick, inPlace } from './still.js';

/**
 * The state that the router passes to a page.
 * @typedef {object} Context
 * @property {string} cluster
 * @property {string[]} parts The path segments after the cluster and the page.
 * @property {URLSearchParams} query
 * @property {AbortSignal} signal Aborts when the user leaves the page.
 * @property {boolean} readOnly
 * @property {(permission: string) => boolean} may Reports whether to offer what needs a permission, such as topic:delete.
 * @property {string} user
 * @property {<T>(path: string) => Promise<T>} get Reads from the cluster's API.
 * @property {<T>(method: string, path: string, body?: unknown) => Promise<T>} send Sends a change to the cluster's API.
 * @property {(name: string) => void} title Sets the document title.
 */

export { link };

/** @param {Context} c @param {string} path */
export const apiUrl = (c, path) => clusterPath(c.cluster) + path;

/** @param {string} url */
export function navigate(url) {
  history.pushState(null, '', url);
  dispatchEvent(new PopStateEvent('popstate'));
}

/**
 * Stores view state in the query string, so that the URL can be shared.
 * @param {Params} changes
 */
export function updateQuery(changes) {
  const current = Object.fromEntries(new URLSearchParams(location.search));
  history.replaceState(null, '', location.pathname + query({ ...current, ...changes }));
}

const fastPollMs = 500, fastPollForMs = 10_000;
let lastChange = -Infinity; // When the user last changed something.
addEventListener('changed', () => (lastChange = performance.now()));

/**
 * Loads and renders data periodically until the user leaves the page. It polls faster after a
 * change, and while the server is still computing numbers.
 * @template {object} T
 * @param {Context} c
 * @param {() => Promise<T>} load
 * @param {(data: T) => Child} view
 * @param {number} [intervalMs] With 0, the data is loaded once.
 * @param {(err: unknown, retry: () => void) => Child} [onError]
 * @returns {{box: HTMLElement, refresh: () => Promise<void>}}
 */
export function poll(c, load, view, intervalMs = 5000, onError = errorView) {
  const box = h('div', { 'aria-busy': 'true' }, h('p', { class: 'empty' }, 'Loading…'));
  let rendered = '', timer = 0, counting = false;
  /** @param {number} ms */
  const schedule = (ms) => {
    clearTimeout(timer); // A concurrent refresh may have set it.
    timer = setTimeout(() => (document.hidden ? schedule(intervalMs) : refresh()), ms);
  };
  const refresh = async () => {
    clearTimeout(timer);
    try {
      const data = await load().finally(afterClick);
      /** @type {{counting?: unknown, checking?: unknown, stale?: unknown, verdict?: unknown}} */
      const status = data;
      counting = status.counting === true || status.checking === true;
      const json = JSON.stringify(data);
      const warn = status.stale === true && !status.verdict && onError === errorView;
      const note = warn && h('div', { class: 'note bad', role: 'alert' },
        'The cluster is unreachable. Showing the last known state.');
      if (json !== rendered) inPlace(box, () => render(box, note, view(data)));
      rendered = json;
    } catch (err) {
      if (c.signal.aborted) return;
      rendered = '';
      render(box, onError(err, refresh));
    }
    box.removeAttribute('aria-busy');
    if (!c.signal.aborted && intervalMs) schedule(counting || performance.now() - lastChange < fastPollForMs ? fastPollMs : intervalMs);
  };
  if (intervalMs) addEventListener('changed', () => schedule(fastPollMs / 5), { signal: c.signal });
  c.signal.addEventListener('abort', () => clearTimeout(timer));
  refresh();
  return { box, refresh };
}

/** @type {Record<number, string | undefined>} */
const errorTitles = { 403: 'Access denied', 404: 'Not found', 501: 'Not configured', 503: 'Unavailable' };

/**
 * Shows an error, with a button to retry.
 * @param {unknown} err
 * @param {() => void} retry
 */
export function errorView(err, retry) {
  const status = err instanceof ApiError ? err.status : -1;
  const title = errorTitles[status] ?? 'Request failed';
  const text = errorMessage(err).replace(/^(?!http)./, (first) => first.toUpperCase());
  return h('div', { class: 'card state', role: 'alert' }, h('h1', null, title), h('p', null, text), button('Retry', retry));
}

/**
 * Shows the empty state of a list.
 * @param {string} text
 * @param {...Child} actions
 */
export const empty = (text, ...actions) => h('div', { class: 'card state' }, h('p', null, text), actions);

/**
 * Creates a table. A column with a `sort` key has a button that sorts by it.
 * @param {(string | {text: string, class?: string, sort?: string})[]} head
 * @param {Child[][]} rows
 * @param {{sorted?: string, sort?: (by: string) => void, label?: string}} [options]
 */
export function table(head, rows, options = {}) {
  const columns = head.map((column) => (typeof column === 'string' ? { text: column } : column));
  const headers = columns.map(({ text, sort, class: className }) => (text === '' ? h('td')
    : h('th', { scope: 'col', class: className, 'aria-sort': sort && sort === options.sorted ? 'descending' : null },
      sort && options.sort ? button(text, () => options.sort?.(sort), { class: 'sort', 'data-key': 'sort-' + sort }) : text)));
  return h('div', { class: 'table', tabindex: 0, role: 'region', 'aria-label': options.label ?? 'Table' }, h('table', null,
    h('thead', null, h('tr', null, headers)),
    h('tbody', null, rows.map((row) => h('tr', null, row.map((cell, i) => h('td', { class: columns[i]?.class }, cell)))))));
}

const pageSize = 100; // Must match pageSize in console/api.

/**
 * Creates the pagination controls of a list.
 * @param {number} from
 * @param {number} shown
 * @param {number} total
 * @param {(from: number) => void} seek
 */
export function pager(from, shown, total, seek) {
  if (total <= shown && from === 0) return null;
  return h('div', { class: 'pager' }, h('small', null, `${from + 1} to ${from + shown} of ${total}`),
    button('Previous', () => seek(Math.max(from - pageSize, 0)), { disabled: from === 0, 'data-key': 'previous' }),
    button('Next', () => seek(from + pageSize), { disabled: from + shown >= total, 'data-key': 'next' }));
}

/** @typedef {{filter: string, from: number, sorted: string, sort: (by: string) => void, seek: (from: number) => void}} ListState */

/**
 * Creates a list whose filter, order and page are stored in the URL.
 * @template {object} T
 * @param {Context} c
 * @param {string} path The API path.
 * @param {(data: T, state: ListState) => Child} view
 */
export function list(c, path, view) {
  const params = { q: c.query.get('q') ?? '', sort: c.query.get('sort') ?? '', from: Number(c.query.get('from') ?? 0), internal: c.query.get('internal') ?? '' };
  const { box, refresh } = poll(c, () => c.get(path + query(params)), (/** @type {T} */ data) => view(data, {
    filter: params.q, from: params.from, sorted: params.sort,
    sort: (by) => change({ sort: params.sort === by ? '' : by, from: 0 }),
    seek: (from) => change({ from }),
  }));
  /** @param {Partial<typeof params>} to */
  const change = (to) => {
    Object.assign(params, to);
    updateQuery({ ...params, from: params.from || '' });
    refresh();
  };
  let debounce = 0;
  const filter = h('input', { type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name', value: params.q, oninput: () => {
    clearTimeout(debounce);
    debounce = setTimeout(() => change({ q: filter.value, from: 0 }), 200);
  } });
  const onchange = () => change({ internal: params.internal ? '' : '1', from: 0 });
  const checkbox = h('input', { type: 'checkbox', checked: !!params.internal, onchange });
  return { box, filter, internal: h('label', { class: 'check' }, checkbox, 'Internal') };
}

/**
 * Reports whether the cluster has a Schema Registry.
 * @param {Context} c
 */
export async function hasRegistry(c) {
  /** @type {Session} */
  const session = await request('GET', apiRoot + '/clusters', undefined, c.signal);
  return session.clusters.some((cluster) => cluster.name === c.cluster && cluster.registry);
}
