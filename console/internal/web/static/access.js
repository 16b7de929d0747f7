// The Security page: the users with a summary of their ACLs, and the client quotas.
/** @import { Refresh } from './acls.js' */
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Access, Acl } from './types.js' */
import { createUser, grantAccess } from './access-presets.js';
import { showUser } from './access-user.js';
import { aclTable, checkAccess, createAcl, foldedSection, grants, isService, principalLink, shownRows, truncation } from './acls.js';
import { button, h, render } from './dom.js';
import { count, number } from './format.js';
import { empty, poll, table, updateQuery } from './page.js';
import { editQuota, quotaTable } from './quotas.js';

/** @typedef {{principal: string, mechanisms: string[], acls: Acl[], isSuper: boolean}} Principal */

const summaryLinesMax = 3;

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showUser(c, c.parts[0]);
  const content = h('div'), folded = foldedSection();
  let update = () => {};
  const filter = h('input', { type: 'search', placeholder: 'Filter by user or resource', 'aria-label': 'Filter by user or resource', value: c.query.get('q') ?? '', oninput: () => {
    updateQuery({ q: filter.value });
    update();
  } });
  const { box, refresh } = poll(c, () => c.get('/access'), /** @param {Access} a @returns {Child} */ (a) => {
    update = () => render(content, sections(c, a, filter.value.trim(), folded, refresh));
    update();
    return content;
  }, 15000);
  return [
    h('div', { class: 'page' }, h('h1', null, 'Security'), h('div', { class: 'actions' },
      button('Check access', () => checkAccess(c)),
      c.may('cluster:alter') && [
        button('Create ACL', () => createAcl(c, refresh)), button('Grant access', () => grantAccess(c, '')), button('Create user', () => createUser(c), { class: 'main' }),
      ])),
    h('div', { class: 'tools security-filter' }, filter), box,
  ];
}

/**
 * Returns the super users, and all principals that have a password, an ACL or a quota.
 * @param {Access} a
 */
function principals(a) {
  /** @type {Map<string, Principal>} */
  const all = new Map();
  /** @param {string} principal */
  const entry = (principal) => {
    const p = all.get(principal) ?? { principal, mechanisms: [], acls: [], isSuper: a.superUsers.includes(principal) };
    all.set(principal, p);
    return p;
  };
  for (const user of a.users) entry('User:' + user.name).mechanisms = user.mechanisms ?? [];
  for (const principal of a.superUsers) entry(principal);
  for (const acl of a.rules) entry(acl.principal).acls.push(acl);
  for (const quota of a.quotas) if (quota.of.user) entry('User:' + quota.of.user);
  return [...all.values()].sort((p, q) => p.principal.localeCompare(q.principal));
}

/** @param {Context} c @param {Access} a @param {string} text The filter. @param {ReturnType<typeof foldedSection>} folded @param {Refresh} refresh @returns {Child} */
function sections(c, a, text, folded, refresh) {
  const has = (/** @type {string} */ name) => name.toLowerCase().includes(text.toLowerCase());
  const matches = principals(a).filter((p) => has(p.principal.replace(/^User:/, '')) || p.acls.some((acl) => applies(acl, text)));
  const own = matches.filter((p) => !isService(p.principal)), services = matches.filter((p) => isService(p.principal));
  const acls = text ? own.flatMap((p) => p.acls.filter((acl) => applies(acl, text))) : [], quotas = a.quotas.filter((quota) => has(quota.who));
  return [
    a.rulesWarning ? h('p', { class: 'note bad wrap' }, `Warning: ${a.rulesWarning}.`) : null,
    [...new Set([a.rulesError, a.usersError])].map((error) => error && h('p', { class: 'note unknown wrap' }, error)),
    h('div', { class: 'section-head' }, h('h2', { class: 'section' }, 'Users')),
    own.length ? principalTable(c, own, 'Users') : empty(text ? `No users match “${text}”.` : 'No application has a password, an ACL or a quota.'),
    services.length ? folded(`${count(services.length, 'user')} of nodes and services, with ${count(services.flatMap((p) => p.acls).length, 'ACL')}`,
      principalTable(c, services, 'Users of nodes and services')) : null,
    acls.length ? [h('h2', { class: 'section' }, 'ACLs of matching resources'), aclTable(c, acls, refresh)] : null,
    h('div', { class: 'section-head' }, h('h2', { class: 'section' }, 'Quotas'), c.may('cluster:alter_configs') && button('Create quota', () => editQuota(c, null, refresh))),
    quotas.length ? quotaTable(c, quotas, refresh) : h('p', { class: 'muted' }, a.quotasError || (text ? 'No quotas match.' : 'No quotas are defined.')),
  ];
}

/**
 * Reports whether the name in an ACL contains a text, or whether the ACL covers a resource with that name by a prefix.
 * @param {Acl} acl @param {string} text
 */
const applies = (acl, text) => acl.name.toLowerCase().includes(text.toLowerCase()) || (acl.pattern === 'prefixed' && text.startsWith(acl.name));

/** @param {Context} c @param {Principal[]} list @param {string} label @returns {Child} */
const principalTable = (c, list, label) => [
  table(['User', { text: 'Access', class: 'access' }, { text: 'ACLs', class: 'num hide-s' }, { text: 'Password', class: 'hide-s' }], shownRows(list).map((p) => [
    principalLink(c, p.principal),
    p.isSuper ? [h('span', { class: 'tag warn' }, 'super user'), ' all permissions']
      : p.acls.length ? grants(p.acls, summaryLinesMax) : h('small', null, 'no ACLs'),
    number(p.acls.length), h('small', null, p.mechanisms.join(', ') || 'none'),
  ]), { label }),
  truncation(list.length),
];
