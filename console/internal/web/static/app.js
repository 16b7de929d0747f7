// The application shell: navigation and routing.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Permissions } from './permissions.js' */
/** @import { Session } from './types.js' */
import { apiRoot, base, clusterPath, currentAddress, link, setClusters } from './address.js';
import { anonymous, ApiError, isWrite, request } from './api.js';
import { asyncButton, h, render, svg } from './dom.js';
import { icon } from './icons.js';
import { outageNote } from './outage.js';
import { errorView, navigate, updateQuery } from './page.js';
import { loadPermissions, probe } from './permissions.js';
import { globalSearch } from './search.js';
import { preferZone, selectZone, zone, zoneChoices, zoneOf } from './zone.js';

/**
 * The pages, keyed by path segment. On small screens, those with `overflow` move into the More menu.
 * The navigation omits a page if the user lacks a permission in `needs`, unless the user may read its `probe`.
 * @type {Record<string, {name: string, overflow?: boolean, needs?: string[], probe?: string,
 *   load: () => Promise<{show: (c: Context) => Child}>}>}
 */
const pages = {
  overview: { name: 'Overview', needs: ['cluster:describe'], load: () => import('./overview.js') },
  flow: { name: 'Data flow', overflow: true, load: () => import('./flow.js') },
  topics: { name: 'Topics', load: () => import('./topics.js') },
  groups: { name: 'Consumer groups', load: () => import('./groups.js') },
  queues: { name: 'Queues', overflow: true, load: () => import('./queues.js') },
  jobs: { name: 'Jobs', overflow: true, load: () => import('./jobs.js') },
  schemas: { name: 'Schema Registry', overflow: true, needs: ['schemas:read'], probe: '/registry/subjects', load: () => import('./schemas.js') },
  connectors: { name: 'Connectors', needs: ['connectors:read'], probe: '/connect/connectors', load: () => import('./connectors.js') },
  sql: { name: 'SQL', overflow: true, load: () => import('./sql.js') },
  mirrors: { name: 'Mirrors', overflow: true, needs: ['mirrors:read'], load: () => import('./mirrors.js') },
  nodes: { name: 'Brokers', overflow: true, needs: ['cluster:describe'], load: () => import('./nodes.js') },
  services: { name: 'Services', overflow: true, needs: ['cluster:describe'], load: () => import('./services.js') },
  requests: { name: 'Requests', overflow: true, needs: ['cluster:describe'], load: () => import('./requests.js') },
  profiles: { name: 'Profiles', overflow: true, needs: ['cluster:describe'], load: () => import('./profiles.js') },
  balance: { name: 'Balance', overflow: true, needs: ['cluster:describe'], load: () => import('./balance.js') },
  backups: { name: 'Backups', overflow: true, needs: ['cluster:describe'], load: () => import('./backups.js') },
  access: { name: 'Security', overflow: true, needs: ['cluster:describe'], load: () => import('./access.js') },
  tenants: { name: 'Tenants', overflow: true, needs: ['cluster:describe', 'cluster:describe_configs'], probe: '/tenants', load: () => import('./tenants.js') },
  activity: { name: 'Activity', overflow: true, load: () => import('./activity.js') },
  manual: { name: 'Manual', overflow: true, load: () => import('./manual.js') },
};

/** @type {Record<string, string>} The headings of the navigation, by the first page of their group. */
const headings = { topics: 'Data', connectors: 'Pipelines', nodes: 'Cluster', access: 'Access', manual: 'Help' };

/** @param {string} page */
function groupOf(page) {
  const ids = Object.keys(pages);
  return headings[ids.slice(0, ids.indexOf(page) + 1).findLast((id) => id in headings) ?? ''];
}

/**
 * Creates the links to pages, below the headings of their groups.
 * @param {string[]} ids @param {(id: string) => Record<string, string | null>} props
 */
const navLinks = (ids, props) => ids.map((id, i) => [
  groupOf(id) !== groupOf(ids[i - 1]) && h('div', { class: 'nav-heading' }, groupOf(id)),
  h('a', props(id), icon(id), pages[id].name),
]);

/** @type {Session | undefined} Undefined until the user has signed in. */
let session;
const main = h('div', { id: 'main' });
const nav = h('nav', { class: 'side', 'aria-label': 'Main' });
const topBar = h('header', { class: 'top' });
const zonePicker = h('select', { 'aria-label': 'Time zone', title: 'Time zone', class: 'zone', onchange: changeZone });
let currentPage = new AbortController();

const logo = () => svg('svg', { width: 22, height: 22, viewBox: '0 0 22 22', 'aria-hidden': 'true' },
  svg('path', { d: 'M2 7c4-4 6 3 9 0s5-4 9 0M2 12c4-4 6 3 9 0s5-4 9 0M2 17c4-4 6 3 9 0s5-4 9 0', fill: 'none', class: 'line accent brandline' }));

let updateNav = () => {};

/**
 * Renders the navigation, with the pages that the user may see.
 * @param {Session} session @param {string} cluster @param {string} page @param {Permissions['may']} may
 */
function renderNav(session, cluster, page, may) {
  updateNav = () => renderNav(session, cluster, page, may);
  const offered = Object.entries(pages).filter(([id, p]) => (
    id === page || (p.needs ?? []).every(may) || (p.probe && probe(clusterPath(cluster) + p.probe, () => updateNav()))));
  const overflow = h('div', { popover: 'auto', class: 'menu', id: 'overflow', onclick: () => overflow.hidePopover() },
    navLinks(offered.filter(([, p]) => p.overflow).map(([id]) => id), (id) => ({ href: link(cluster, id) })),
    userInfo(session, cluster));
  render(nav,
    h('a', { class: 'brand', href: link(cluster, 'overview') }, logo(), 'Moldau'),
    navLinks(offered.map(([id]) => id), (id) => ({
      class: pages[id].overflow ? 'item more' : 'item', href: link(cluster, id),
      'aria-current': id === page ? 'page' : null,
    })),
    h('button', { class: 'item overflow', popovertarget: 'overflow', 'aria-current': pages[page]?.overflow && 'page' },
      icon('more'), 'More'),
    overflow,
    h('footer', { class: 'muted' }, userInfo(session, cluster)));
}

/** @param {Session} session @param {string} cluster */
function renderTopBar(session, cluster) {
  render(zonePicker, zoneChoices().map((name) => h('option', { selected: name === zone, value: name }, name === 'UTC' ? name : name.replace(/.*\//, '').replaceAll('_', ' ') + ' time')));
  if (topBar.dataset.cluster === cluster) return;
  topBar.dataset.cluster = cluster;
  const clusters = h('select', { 'aria-label': 'Cluster', onchange: () => navigate(link(clusters.value, 'overview')) },
    session.clusters.map((c) => h('option', { selected: c.name === cluster, value: c.name }, c.name)));
  render(topBar, globalSearch(cluster, session.clusters.find((c) => c.name === cluster)), h('span', { class: 'grow' }), zonePicker, session.clusters.length > 1 ? clusters : null);
}

/** Shows the current page in the time zone that the user has picked. */
function changeZone() {
  preferZone(zonePicker.value);
  updateQuery({ tz: zoneOf(new URLSearchParams(location.search).get('q') ?? '') && zonePicker.value });
  route();
}

/**
 * Shows the current cluster and user.
 * @param {Session} session @param {string} cluster
 */
function userInfo(session, cluster) {
  const brokers = session.clusters.find((c) => c.name === cluster)?.nodes;
  const signOut = async () => {
    await request('POST', apiRoot + '/sign-out', {});
    location.replace(base);
  };
  return h('small', { class: 'user-info' }, cluster, brokers ? ` · ${brokers} broker${brokers === 1 ? '' : 's'}` : '', h('br'),
    session.user === anonymous ? 'Authentication disabled' : ['Signed in as ', h('b', null, session.user), session.leaves ? [' ', asyncButton('Sign out', signOut, { class: 'plain' })] : null],
    session.readOnly ? [h('br'), 'Read-only'] : null);
}

/**
 * Renders the page for the current URL.
 * @returns {Promise<void>}
 */
async function route() {
  if (!session) return;
  currentPage.abort();
  currentPage = new AbortController();
  const signal = currentPage.signal;
  const { cluster, page, parts, search } = currentAddress(), query = new URLSearchParams(search);
  selectZone(query);
  renderTopBar(session, cluster);
  const { readOnly, may } = await loadPermissions(session, cluster, page, parts[0], signal);
  if (signal.aborted) return;
  if (page === 'overview' && !may('cluster:describe')) { // The health checks need that permission.
    history.replaceState(null, '', link(cluster, 'topics'));
    return route();
  }
  renderNav(session, cluster, page, may);
  if (!Object.hasOwn(pages, page)) {
    document.title = 'Not found · Moldau';
    return render(main, h('div', { class: 'card state', role: 'alert' }, h('h1', null, 'Not found'), h('p', { class: 'wrap' }, `There is no page or cluster named “${page}”.`),
      h('a', { class: 'button', href: link(cluster, 'overview') }, 'Go to the overview')));
  }
  history.replaceState(null, '', link(cluster, page, ...parts) + search);
  /** @type {Context} */
  const context = {
    cluster, parts, signal, readOnly, may, user: session.user, query,
    title: (name) => (document.title = `${name} · Moldau`),
    get: (path) => request('GET', clusterPath(cluster) + path, undefined, signal),
    send: (method, path, body) => send(method, clusterPath(cluster) + path, body, signal),
  };
  context.title(pages[page].name);
  try {
    const { show } = await pages[page].load();
    if (signal.aborted) return;
    render(main, ['overview', 'manual'].includes(page) ? null : outageNote(context), show(context));
    scrollTo(0, 0);
  } catch (err) {
    render(main, errorView(err, route));
  }
}

/**
 * Sends a change and, unless it is a dry run, makes the page reload its data.
 * @template T
 * @param {string} method @param {string} path @param {unknown} body
 * @param {AbortSignal} page A page that the user has left starts no change.
 * @returns {Promise<T>}
 */
async function send(method, path, body, page) {
  if (page.aborted) throw new Error('You left the page before the change was sent. Open it again to repeat it.');
  /** @type {T} */
  const response = await request(method, path, body ?? {});
  if (isWrite(method, path)) dispatchEvent(new Event('changed'));
  return response;
}

// Follow internal links without reloading the document.
document.addEventListener('click', (e) => {
  const a = e.target instanceof Element ? e.target.closest('a[href^="/"]') : null;
  const href = a?.getAttribute('href');
  if (!a || !href || href.startsWith(apiRoot + '/') || a.hasAttribute('download') || a.getAttribute('target')) return;
  if (e.ctrlKey || e.metaKey || e.shiftKey || e.button !== 0) return;
  e.preventDefault();
  navigate(href);
});

// Keyboard shortcuts: the slash focuses the search box, and the up and down keys move between rows.
document.addEventListener('keydown', (e) => {
  if (e.target instanceof Element && e.target.matches('input, textarea, select')) return;
  if (e.key === '/') {
    e.preventDefault();
    topBar.querySelector('input')?.focus();
  }
  if (e.key === 'ArrowDown' || e.key === 'ArrowUp') {
    const rows = [...document.querySelectorAll('.hits:not([hidden]) a, tbody td:first-child a, tbody tr[tabindex]')];
    const i = rows.findIndex((row) => row === document.activeElement);
    const next = rows[i < 0 ? 0 : i + (e.key === 'ArrowDown' ? 1 : -1)];
    if (next instanceof HTMLElement) {
      e.preventDefault();
      next.focus();
    }
  }
});

addEventListener('popstate', route);
addEventListener('signed-out', () => session && location.reload()); // Shows the sign-in page, which returns to this URL.

async function start() {
  try {
    session = /** @type {Session} */ (await request('GET', apiRoot + '/clusters'));
    setClusters(session.clusters.map((c) => c.name));
  } catch (err) {
    if (err instanceof ApiError && err.status === 401) return (await import('./signin.js')).signIn(logo());
    document.body.replaceChildren(errorView(err, () => location.reload()));
    return;
  }
  document.body.replaceChildren(nav, h('main', null, topBar, main));
  await route();
}

start();
