// The search box of the top bar, which finds topics, groups, connectors and subjects by name.
/** @import { ClusterSummary, NameSearch } from './types.js' */
import { clusterPath, link } from './address.js';
import { ApiError, query, request } from './api.js';
import { errorMessage, h, render } from './dom.js';

const serviceHitsMax = 10;

/** @typedef {{page: string, kind: string, name: string}} Hit */
/** @typedef {{name: string, find: (text: string) => Promise<Hit[]>}} Source */

/**
 * Returns the source for the names that a service lists.
 * @param {string} url @param {string} page @param {string} kind
 * @param {Map<string, Promise<string[]>>} lists The responses of the services, by URL.
 * @returns {Source}
 */
function serviceSource(url, page, kind, lists) {
  const find = async (/** @type {string} */ text) => {
    const list = lists.get(url) ?? request('GET', url), want = text.toLowerCase();
    lists.set(url, list);
    const position = (/** @type {string} */ name) => name.toLowerCase().indexOf(want);
    return (await list).filter((name) => position(name) >= 0).sort((a, b) => position(a) - position(b) || a.localeCompare(b))
      .slice(0, serviceHitsMax).map((name) => ({ page, kind, name }));
  };
  return { name: kind + 's', find };
}

/** @param {string} cluster @param {ClusterSummary | undefined} services */
export function globalSearch(cluster, services) {
  const hits = h('ul', { class: 'hits', hidden: true }), api = clusterPath(cluster), lists = new Map();
  const find = async (/** @type {string} */ q) => (
    /** @type {NameSearch} */ (await request('GET', api + '/find' + query({ q }))).hits.map(({ page, name }) => ({ page: page + 's', kind: page, name })));
  /** @type {Source[]} */
  const sources = [{ name: 'topics and groups', find }];
  if (services?.connect) sources.push(serviceSource(api + '/connect/connectors', 'connectors', 'connector', lists));
  if (services?.registry) sources.push(serviceSource(api + '/registry/subjects', 'schemas', 'subject', lists));

  let debounce = 0, latest = 0;
  const search = () => {
    const id = ++latest, text = input.value.trim();
    if (!text) return close(false);
    /** @type {Hit[][]} */
    const found = sources.map(() => []);
    /** @type {string[]} */
    const notes = [];
    let pending = sources.length;
    sources.forEach(async (source, i) => { // A slow service does not delay the other results.
      try {
        found[i] = await source.find(text);
      } catch (err) {
        if (!(err instanceof ApiError && err.status === 403)) notes.push(`Cannot search ${source.name}: ${errorMessage(err)}`);
      }
      pending--;
      if (id !== latest) return;
      hits.hidden = !box.contains(document.activeElement);
      render(hits, found.flat().map((hit) => h('li', null, h('a', { href: link(cluster, hit.page, hit.name) }, hit.name, ' ', h('small', null, hit.kind)))),
        [...found.flat().length ? [] : [pending ? 'Searching…' : 'No results'], ...notes].map((note) => h('li', { class: 'muted' }, note)));
    });
  };
  const close = (clear = true) => {
    latest++;
    if (clear) input.value = '';
    hits.hidden = true;
    hits.replaceChildren();
    lists.clear();
  };
  const input = h('input', { class: 'find', type: 'search', 'aria-label': 'Search by name', placeholder: 'Search topics, groups and more (press /)', autocomplete: 'off' });
  input.addEventListener('input', () => {
    clearTimeout(debounce);
    debounce = setTimeout(search, 120);
  });
  input.addEventListener('keydown', (e) => {
    if (e.key === 'Escape') close();
    if (e.key === 'ArrowDown') hits.querySelector('a')?.focus();
    if (e.key === 'Enter') hits.querySelector('a')?.click();
  });
  hits.addEventListener('click', () => close());
  const box = h('div', { class: 'global-search', role: 'search' }, input, hits);
  box.addEventListener('focusout', () => setTimeout(() => box.contains(document.activeElement) || close(false), 150));
  return box;
}
