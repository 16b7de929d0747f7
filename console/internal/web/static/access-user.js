// The page of one user or other principal: its password, ACLs and quotas.
/** @import { Refresh } from './acls.js' */
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Access, UserAccess } from './types.js' */
import { grantAccess } from './access-presets.js';
import {
  accessList, aclTable, byImportance, checkAccess, confirmation, createAcl, isService, principalName,
} from './acls.js';
import { Basis } from './conflict.js';
import { asyncButton, button, confirmByName, dialog, field, form, h, toast } from './dom.js';
import { empty, link, navigate, poll } from './page.js';
import { editQuota, quotaTable } from './quotas.js';

/** @param {Context} c @param {string} segment A principal or a username. */
export function showUser(c, segment) {
  const principal = segment.includes(':') ? segment : 'User:' + segment, name = principalName(principal);
  const isUser = principal.startsWith('User:') && principal !== 'User:*', alters = c.may('cluster:alter');
  c.title(name);
  const { box, refresh } = poll(c, () => c.get('/access'), /** @param {Access} a @returns {Child} */ (a) => {
    const own = a.rules.filter((acl) => acl.principal === principal), shared = isUser ? a.rules.filter((acl) => acl.principal === 'User:*') : [];
    const quotas = a.quotas.filter((quota) => quota.of.user === name);
    return [
      isService(principal) && h('p', { class: 'note' }, 'This user belongs to a node or a service, which can fail if you change its password or delete its ACLs.'),
      a.superUsers.includes(principal) && h('p', { class: 'note' },
        'This is a super user. It has all permissions, and no ACL applies to it, because super.users lists it.'),
      heading('ACLs', alters && !a.rulesError && [
        button('Create ACL', () => createAcl(c, refresh, { principal })), button('Grant access', () => grantAccess(c, principal), { class: 'main' }),
      ]),
      own.length ? aclTable(c, byImportance(own), refresh, false) : empty(a.rulesError || 'No ACL names this principal.'),
      shared.length ? [heading('ACLs of all users'), aclTable(c, shared, refresh)] : null,
      isUser && [
        password(c, name, a, refresh),
        heading('Quotas', c.may('cluster:alter_configs') && button('Create quota', () => editQuota(c, null, refresh, name))),
        quotas.length ? quotaTable(c, quotas, refresh) : h('p', { class: 'muted' }, a.quotasError || 'No quota names this user.'),
      ],
    ];
  }, 15000);
  return [h('div', { class: 'page' }, h('h1', { class: 'long' }, name), h('a', { class: 'link', href: link(c, 'access') }, 'All users'),
    h('div', { class: 'actions' }, isUser && button('Check access', () => checkAccess(c, principal)))), box];
}

/** @param {string} title @param {Child} [actions] */
const heading = (title, actions) => h('div', { class: 'section-head' }, h('h2', { class: 'section' }, title), actions);

/** @param {Context} c @param {string} name @param {Access} a @param {Refresh} refresh @returns {Child} */
function password(c, name, a, refresh) {
  const user = a.users.find((other) => other.name === name), label = user ? 'Change password' : 'Set password';
  const change = () => dialog(`${label} of ${name}`, (close) => {
    const input = h('input', { type: 'password', required: true, autocomplete: 'new-password', autofocus: true });
    const inherited = h('div'), seen = user ? { user: 'exists' } : {};
    if (!user) {
      c.get('/users/access?name=' + encodeURIComponent(name)).then((/** @type {UserAccess} */ { access }) => {
        if (access.length) inherited.append(h('p', null, 'The user gets this access:'), accessList(access));
      }, () => {}); // Without the list, the console rejects the change.
    }
    return form(label, [field('New password', input), inherited], async () => {
      await c.send('POST', `/users?keep-acls=${inherited.hasChildNodes()}`, { name, password: input.value, seen });
      close();
      toast(`The password of ${name} is set.`);
      await refresh();
    }, button('Cancel', close));
  });
  return [
    heading('Password', c.may('cluster:alter') && [
      button(label, change), user && asyncButton('Delete user', () => deleteUser(c, name), { class: 'danger' }),
    ]),
    h('p', { class: 'muted' }, user ? `The user can sign in with ${(user.mechanisms ?? []).join(' or ')}.`
      : a.usersError || 'The cluster stores no password for this user, who may still sign in with a certificate, a token or Kerberos.'),
  ];
}

/**
 * A SQL server that fails must not prevent the deletion.
 * @param {Context} c @param {string} search @returns {Promise<Child>}
 */
async function ownedQueries(c, search) {
  try {
    /** @type {string[]} */
    const ids = await c.get('/users/queries' + search);
    const text = 'These persistent queries pause until REASSIGN OWNED gives them to another user:';
    return ids.length ? [h('p', null, text), accessList(ids)] : null;
  } catch {
    return h('p', null, 'The SQL server did not list the user’s persistent queries, which pause.');
  }
}

/** @param {Context} c @param {string} name */
async function deleteUser(c, name) {
  const search = '?name=' + encodeURIComponent(name);
  /** @type {UserAccess} */
  const { removable, lastAdministrator } = await c.get('/users/access' + search);
  const acls = confirmation('remove-acls', 'Also delete this access, which a later user with the name would inherit');
  const last = confirmation('last-administrator', 'Delete the last administrator, although that can lock everyone out');
  const basis = new Basis(Object.fromEntries(removable.map((line) => [line, 'exists'])));
  confirmByName({
    name, title: `Delete user ${name}?`, label: 'Delete user',
    text: 'The user’s connections and sessions end, and its password and delegation tokens are deleted.',
    details: [
      await ownedQueries(c, search),
      removable.length ? [acls.element, accessList(removable)] : null,
      lastAdministrator && last.element,
    ],
  }, async () => {
    await basis.send((seen) => c.send('DELETE', `/users${search}&${acls.parameter()}&${last.parameter()}`, { seen }));
    navigate(link(c, 'access'));
  });
}
