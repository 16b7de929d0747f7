// Lists of ACLs, and the dialogs that create, delete and check them.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Access, AccessDecision, Acl } from './types.js' */
import { button, dangerous, dialog, field, form, h, outcome, select } from './dom.js';
import { count, number } from './format.js';
import { empty, link, poll, table } from './page.js';

/** @typedef {() => Promise<void>} Refresh */

const rowsMax = 500;

/**
 * Reports whether a principal has the prefix that is reserved for nodes and services.
 * @param {string} principal
 */
export const isService = (principal) => principal.startsWith('User:moldau-');

/** @param {string} principal */
export const principalName = (principal) => (principal === 'User:*' ? 'All users' : principal.replace(/^User:/, ''));

/** @param {Context} c @param {string} principal */
export const principalLink = (c, principal) => h('a', { href: link(c, 'access', principal) }, h('b', { class: 'wrap' }, principalName(principal)));

/**
 * Creates a folded section. The returned function fills it, and it stays open while its page refreshes.
 * @returns {(title: string, content: Child) => HTMLElement}
 */
export function foldedSection() {
  const details = h('details', { class: 'folded-section' });
  return (title, content) => {
    details.replaceChildren(h('summary', null, title), h('div', null, content));
    return details;
  };
}

/**
 * Shows the ACLs that apply to a topic or group.
 * @param {Context} c @param {string} path The API path of the ACLs.
 * @param {{resource: 'topic' | 'group', name: string}} of
 */
export function resourceAcls(c, path, of) {
  const folded = foldedSection();
  const { box, refresh } = poll(c, () => c.get(path), /** @param {Pick<Access, 'rules' | 'rulesError'>} a @returns {Child} */ (a) => {
    if (a.rulesError) return empty(a.rulesError);
    const own = a.rules.filter((acl) => !isService(acl.principal)), services = a.rules.filter((acl) => isService(acl.principal));
    return [
      h('div', { class: 'tools' }, h('small', null, 'Includes prefixed and wildcard ACLs. A denial takes precedence. Super users need no ACL.'), h('span', { class: 'grow' }),
        c.may('cluster:alter') && button('Create ACL', () => createAcl(c, refresh, of))),
      own.length ? aclTable(c, own, refresh) : empty(`No ACL ${services.length ? 'of an application ' : ''}applies to this ${of.resource}.`),
      services.length ? folded(`${count(services.length, 'ACL')} of services`, aclTable(c, services, refresh)) : null,
    ];
  }, 15000);
  return box;
}

/** @param {Acl} acl */
const patternNote = (acl) => (acl.pattern === 'prefixed' ? ' (prefixed)' : acl.name === '*' ? ' (wildcard)' : '');

const operations = ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe_configs', 'alter_configs', 'cluster_action', 'idempotent_write'];
const resourceTypes = ['topic', 'group', 'transactional_id', 'cluster'];

/** @param {string} name */
export const spaced = (name) => name.replaceAll('_', ' ');
/** @param {string[]} values */
const selectOf = (values) => select(values.map((v) => [v, spaced(v)]));
/** @param {string} type @param {string} name */
const resourceName = (type, name) => (type === 'cluster' ? 'kafka-cluster' : name);

/** @param {Acl} acl @returns {Child} */
function resourceLabel(acl) {
  if (acl.resource === 'cluster') return 'cluster';
  const subject = acl.resource === 'topic' && acl.name.match(/^_schemas\/(.+)/)?.[1]; // Schema Registry authorizes subjects under these names.
  return [subject ? 'subject' : spaced(acl.resource), ' ', h('b', { class: 'wrap', title: subject && `Topic ${acl.name}` }, subject || acl.name), patternNote(acl)];
}

/**
 * Sorts ACLs so that denials and topics come first, and subjects last.
 * @param {Acl[]} acls
 */
export function byImportance(acls) {
  const rank = (/** @type {Acl} */ acl) => (acl.permission === 'deny' ? 0 : acl.name.startsWith('_schemas/') ? 3 : acl.resource === 'topic' ? 1 : 2);
  return acls.toSorted((a, b) => rank(a) - rank(b));
}

/**
 * Summarizes ACLs in one line for each resource.
 * @param {Acl[]} acls @param {number} [linesMax]
 */
export function grants(acls, linesMax = Infinity) {
  /** @type {Map<string, Acl[]>} */
  const byResource = new Map();
  for (const acl of byImportance(acls)) {
    const key = JSON.stringify([acl.resource, acl.name, acl.pattern]), same = byResource.get(key) ?? [];
    same.push(acl);
    byResource.set(key, same);
  }
  const lines = [...byResource.values()], more = lines.length > linesMax + 1 ? lines.length - linesMax : 0;
  return h('div', { class: 'grants' }, lines.slice(0, lines.length - more).map((same) => h('div', null, resourceLabel(same[0]), same.map(({ permission, operation, host }) => (
    [' ', h('span', { class: 'tag ' + (permission === 'deny' ? 'bad' : 'on') }, permission === 'deny' && 'deny ', spaced(operation), host !== '*' && ` from ${host}`)])))),
  more ? h('small', null, `and ${count(more, 'more resource')}`) : null);
}

/** @param {Context} c @param {Acl[]} acls @param {Refresh} refresh @param {boolean} [withPrincipal] @returns {Child} */
export function aclTable(c, acls, refresh, withPrincipal = true) {
  const first = withPrincipal ? 0 : 1;
  return [table(['Principal', 'Resource', 'Permission', { text: 'Host', class: 'hide-s' }, ''].slice(first), shownRows(acls).map((acl) => [
    principalLink(c, acl.principal),
    resourceLabel(acl),
    [h('span', { class: 'tag ' + (acl.permission === 'deny' ? 'bad' : 'on') }, acl.permission), ' ', spaced(acl.operation)],
    acl.host,
    c.may('cluster:alter') && button('Delete', () => deleteAcl(c, acl, refresh), { class: 'danger' }),
  ].slice(first)), { label: 'ACLs' }), truncation(acls.length)];
}

/**
 * Returns the rows that a table shows.
 * @template T
 * @param {T[]} rows
 */
export const shownRows = (rows) => rows.slice(0, rowsMax);

/** @param {number} total The number of rows, including those that are not shown. */
export const truncation = (total) => total > rowsMax && h('p', { class: 'pager muted' }, `Showing ${rowsMax} of ${number(total)}. The filter of the Security page finds the others.`);

/** @param {Context} c @param {string} [who] The initial principal. */
export function checkAccess(c, who) {
  dialog('Check access', (close) => {
    const principal = h('input', { required: true, autofocus: true, placeholder: 'Username', value: who });
    const operation = selectOf(operations), type = selectOf(resourceTypes), name = h('input'), host = h('input', { placeholder: 'Any host' });
    const groups = h('textarea', { rows: 2 });
    const result = outcome({ class: 'wrap' });
    return form('Check', [
      field('Principal', principal), field('Operation', operation), field('Resource type', type), field('Resource name', name),
      field('Member of', groups, 'The groups in the user’s OAuth token, one per line.'),
      field('Host', host, 'The client’s IP address. Only needed if an ACL is restricted to a host.'), result.element,
    ], async () => {
      const q = new URLSearchParams({ principal: principal.value, host: host.value, operation: operation.value, resource: type.value, name: resourceName(type.value, name.value) });
      for (const group of groups.value.split('\n')) q.append('memberOf', group);
      await result.show(async () => {
        /** @type {AccessDecision} */
        const { allowed, why, notes = [] } = await c.get('/access/may?' + q);
        return [h('span', { class: 'tag ' + (allowed ? 'on' : 'bad') }, allowed ? 'allowed' : 'denied'), ' ', why,
          notes.map((note) => [h('br'), h('small', null, `Note: ${note}.`)])];
      });
    }, button('Close', close));
  });
}

/**
 * Creates a checkbox that confirms a change, and its query parameter.
 * @param {string} name The name of the parameter. @param {string} label
 */
export function confirmation(name, label) {
  const input = h('input', { type: 'checkbox' });
  return { input, element: h('label', { class: 'check' }, input, label), parameter: () => `${name}=${input.checked}` };
}

export const exposureField = () => confirmation('expose-service-state',
  'Expose the state of services: the passwords of all connectors, and all schemas and queries');

/** @param {string[]} lines */
export const accessList = (lines) => h('ul', null, lines.map((line) => h('li', { class: 'wrap' }, line)));

/** @param {Context} c @param {Refresh} refresh @param {Partial<Acl>} [of] The initial values. */
export function createAcl(c, refresh, of = {}) {
  dialog('Create ACL', (close) => {
    const principal = h('input', { required: true, autofocus: true, placeholder: 'Username, Group:NAME, or * for all users', value: of.principal });
    const permission = selectOf(['allow', 'deny']), operation = selectOf([...operations, 'all']), type = selectOf(resourceTypes);
    const name = h('input', { placeholder: 'Name, or * for all resources' }), host = h('input', { placeholder: 'Any host' });
    const pattern = select([['literal', 'literal (exact name)'], ['prefixed', 'prefixed (all names with this prefix)']]);
    [type.value, name.value] = [of.resource ?? type.value, of.name ?? ''];
    const exposure = exposureField();
    return form('Create', [
      field('Principal', principal), field('Permission', permission), field('Operation', operation),
      field('Resource type', type), field('Resource name', name), field('Pattern type', pattern), field('Host', host),
      exposure.element,
    ], async () => {
      /** @type {Acl} */
      const acl = {
        principal: principal.value, host: host.value, resource: type.value, name: resourceName(type.value, name.value),
        pattern: pattern.value, operation: operation.value, permission: permission.value,
      };
      await c.send('POST', '/access?' + exposure.parameter(), acl);
      close();
      await refresh();
    }, button('Cancel', close));
  });
}

/** @param {Context} c @param {Acl} acl @param {Refresh} refresh */
function deleteAcl(c, acl, refresh) {
  const resource = `${spaced(acl.resource)} ${acl.name}${patternNote(acl)}`;
  const text = `This ACL ${acl.permission === 'deny' ? 'denies' : 'allows'} ${acl.principal} the operation “${spaced(acl.operation)}” on ${resource}. Deleting it takes effect immediately.`;
  dialog('Delete this ACL?', (close) => dangerous(form('Delete ACL', h('p', { class: 'wrap' }, text), async () => {
    await c.send('DELETE', '/access', acl);
    close();
    await refresh();
  }, button('Cancel', close))));
}
