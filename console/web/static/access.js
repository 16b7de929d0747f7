// The Security page: ACLs, SCRAM users and client quotas.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Access, AccessDecision, Acl, Quota, User } from './types.js' */
import { button, dialog, errorMessage, field, form, h, select } from './dom.js';
import { bytes } from './format.js';
import { empty, poll, table } from './page.js';

/** @typedef {() => Promise<void>} Refresh */

/** @param {Context} c */
export function show(c) {
  const { box, refresh } = poll(c, () => c.get('/access'), /** @param {Access} a @returns {Child} */ (a) => [
    h('h2', { class: 'section' }, 'ACLs'),
    a.rulesWarning ? h('p', { class: 'error wrap' }, `Warning: ${a.rulesWarning}.`) : null,
    a.rulesError ? h('p', { class: 'muted' }, a.rulesError) : aclTable(c, a.rules, refresh),
    h('h2', { class: 'section' }, 'Users'),
    a.usersError ? h('p', { class: 'muted' }, a.usersError) : userTable(c, a.users, refresh),
    h('h2', { class: 'section' }, 'Quotas'),
    a.quotasError ? h('p', { class: 'muted' }, a.quotasError) : quotaTable(c, a.quotas, refresh),
  ], 15000);
  return [h('div', { class: 'page' }, h('h1', null, 'Security'), h('div', { class: 'actions' },
    button('Check access', () => checkAccess(c)),
    c.readOnly ? null : [
      button('Create quota', () => editQuota(c, null, refresh)),
      button('Create user', () => editUser(c, '', refresh)),
      button('Create ACL', () => createAcl(c, refresh), { class: 'main' }),
    ])), box];
}

/**
 * Shows the ACLs that apply to a topic or group.
 * @param {Context} c @param {string} path The API path of the ACLs.
 * @param {{resource: 'topic' | 'group', name: string}} of
 */
export function resourceAcls(c, path, of) {
  const { box, refresh } = poll(c, () => c.get(path), /** @param {Pick<Access, 'rules' | 'rulesError'>} a @returns {Child} */ (a) => (a.rulesError ? empty(a.rulesError) : [
    h('div', { class: 'tools' }, h('small', null, 'Includes prefixed and wildcard ACLs. A denial takes precedence. Super users need no ACL.'), h('span', { class: 'grow' }),
      c.readOnly ? null : button('Create ACL', () => createAcl(c, refresh, of))),
    a.rules.length ? aclTable(c, a.rules, refresh) : empty(`No ACL applies to this ${of.resource}.`),
  ]), 15000);
  return box;
}

/** @param {Acl} acl */
const patternNote = (acl) => (acl.pattern === 'prefixed' ? ' (prefixed)' : acl.name === '*' ? ' (wildcard)' : '');

const operations = ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe_configs', 'alter_configs', 'cluster_action', 'idempotent_write'];
const resourceTypes = ['topic', 'group', 'transactional_id', 'cluster'];

/** @param {string} name */
const spaced = (name) => name.replaceAll('_', ' ');
/** @param {string[]} values */
const selectOf = (values) => select(values.map((v) => [v, spaced(v)]));
/** @param {string} type @param {string} name */
const resourceName = (type, name) => (type === 'cluster' ? 'kafka-cluster' : name);

/** @param {Context} c @param {Acl[]} acls @param {Refresh} refresh */
function aclTable(c, acls, refresh) {
  if (!acls.length) return empty('No ACLs are defined.');
  return table(['Principal', 'Permission', 'Resource', { text: 'Host', class: 'hide-s' }, ''], acls.map((acl) => [
    h('b', { class: 'wrap' }, acl.principal),
    [h('span', { class: 'tag ' + (acl.permission === 'deny' ? 'bad' : 'on') }, acl.permission), ' ', spaced(acl.operation)],
    [spaced(acl.resource), acl.resource === 'cluster' ? '' : [' ', h('b', { class: 'wrap' }, acl.name), patternNote(acl)]],
    acl.host,
    c.readOnly ? '' : button('Delete', () => deleteAcl(c, acl, refresh)),
  ]), { label: 'ACLs' });
}

/** @param {Context} c @param {User[]} users @param {Refresh} refresh */
function userTable(c, users, refresh) {
  if (!users.length) return empty('No SCRAM users are defined.');
  return table(['User', { text: 'Mechanisms', class: 'hide-s' }, ''], users.map((user) => [
    h('b', { class: 'wrap' }, user.name),
    (user.mechanisms ?? []).join(', '),
    c.readOnly ? '' : button('Edit user', () => editUser(c, user.name, refresh)),
  ]), { label: 'Users' });
}

/** @param {Context} c @param {Quota[]} quotas @param {Refresh} refresh */
function quotaTable(c, quotas, refresh) {
  if (!quotas.length) return empty('No quotas are defined.');
  return table(['Entity', 'Limits', ''], quotas.map((quota) => [
    h('b', { class: 'wrap' }, quota.who),
    Object.entries(quota.values).map(([key, value = 0]) => formatLimit(key, value)).join(', '),
    c.readOnly ? '' : button('Edit quota', () => editQuota(c, quota, refresh)),
  ]), { label: 'Quotas' });
}

/** @param {Context} c */
function checkAccess(c) {
  dialog('Check access', (close) => {
    const principal = h('input', { required: true, autofocus: true, placeholder: 'Username' });
    const operation = selectOf(operations), type = selectOf(resourceTypes), name = h('input'), host = h('input', { placeholder: 'Any host' });
    const groups = h('textarea', { rows: 2 });
    const result = h('p', { class: 'wrap', 'aria-live': 'polite' });
    return form('Check', [
      field('Principal', principal), field('Operation', operation), field('Resource type', type), field('Resource name', name),
      field('Member of', groups, 'The groups in the user’s OAuth token, one per line.'),
      field('Host', host, 'The client’s IP address. Only needed if an ACL is restricted to a host.'), result,
    ], async () => {
      const q = new URLSearchParams({ principal: principal.value, host: host.value, operation: operation.value, resource: type.value, name: resourceName(type.value, name.value) });
      for (const group of groups.value.split('\n')) q.append('memberOf', group);
      /** @type {AccessDecision} */
      const { allowed, why, notes = [] } = await c.get('/access/may?' + q);
      result.replaceChildren(h('span', { class: 'tag ' + (allowed ? 'on' : 'bad') }, allowed ? 'allowed' : 'denied'), ' ', why);
      for (const note of notes) result.append(h('br'), h('small', null, `Note: ${note}.`));
    }, button('Close', close));
  });
}

/** @param {Context} c @param {Refresh} refresh @param {{resource: string, name: string}} [of] The initial resource. */
function createAcl(c, refresh, of) {
  dialog('Create ACL', (close) => {
    const principal = h('input', { required: true, autofocus: true, placeholder: 'Username, Group:NAME, or * for all users' });
    const permission = selectOf(['allow', 'deny']), operation = selectOf([...operations, 'all']), type = selectOf(resourceTypes);
    const name = h('input', { placeholder: 'Name, or * for all resources' }), host = h('input', { placeholder: 'Any host' });
    const pattern = select([['literal', 'literal (exact name)'], ['prefixed', 'prefixed (all names with this prefix)']]);
    if (of) [type.value, name.value] = [of.resource, of.name];
    return form('Create', [
      field('Principal', principal), field('Permission', permission), field('Operation', operation),
      field('Resource type', type), field('Resource name', name), field('Pattern type', pattern), field('Host', host),
    ], async () => {
      /** @type {Acl} */
      const acl = {
        principal: principal.value, host: host.value, resource: type.value, name: resourceName(type.value, name.value),
        pattern: pattern.value, operation: operation.value, permission: permission.value,
      };
      await c.send('POST', '/access', acl);
      close();
      await refresh();
    }, button('Cancel', close));
  });
}

/** @param {Context} c @param {Acl} acl @param {Refresh} refresh */
function deleteAcl(c, acl, refresh) {
  const resource = `${spaced(acl.resource)} ${acl.name}${patternNote(acl)}`;
  const text = `This ACL ${acl.permission === 'deny' ? 'denies' : 'allows'} ${acl.principal} the operation “${spaced(acl.operation)}” on ${resource}. Deleting it takes effect immediately.`;
  dialog('Delete this ACL?', (close) => form('Delete ACL', h('p', { class: 'wrap' }, text), async () => {
    await c.send('DELETE', '/access', acl);
    close();
    await refresh();
  }, button('Cancel', close)));
}

/** @param {Context} c @param {string} existing The username, or '' to create a user. @param {Refresh} refresh */
function editUser(c, existing, refresh) {
  dialog(existing ? `Edit user ${existing}` : 'Create user', (close) => {
    const name = h('input', { value: existing, required: true, readonly: !!existing, autofocus: !existing });
    const password = h('input', { type: 'password', required: true, autocomplete: 'new-password', autofocus: !!existing });
    const error = h('p', { class: 'error' });
    const remove = async () => {
      try {
        await c.send('DELETE', '/users?name=' + encodeURIComponent(existing));
        close();
        await refresh();
      } catch (err) {
        error.textContent = errorMessage(err);
      }
    };
    return form(existing ? 'Change password' : 'Create', [field('Username', name), field(existing ? 'New password' : 'Password', password), error], async () => {
      await c.send('POST', '/users', { name: name.value, password: password.value });
      close();
      await refresh();
    }, [button('Cancel', close), existing ? button('Delete user', remove) : null]);
  });
}

const limits = [
  { key: 'producer_byte_rate', label: 'Producer byte rate (bytes/s)' },
  { key: 'consumer_byte_rate', label: 'Consumer byte rate (bytes/s)' },
  { key: 'request_percentage', label: 'Request percentage (% of one thread)' },
];

/** @param {string} key @param {number} value */
const formatLimit = (key, value) => `${spaced(key)} ${key.endsWith('byte_rate') ? bytes(value) + '/s' : value}`;

/** @param {Context} c @param {Quota | null} existing @param {Refresh} refresh */
function editQuota(c, existing, refresh) {
  dialog(existing ? 'Edit quota for ' + existing.who : 'Create quota', (close) => {
    const type = select([['user', 'User'], ['client', 'Client ID'], ['both', 'User and client ID']]);
    const user = h('input', { placeholder: 'Default for all users' }), client = h('input', { placeholder: 'Default for all client IDs' });
    const userField = field('User', user), clientField = field('Client ID', client);
    const toggleFields = () => {
      userField.hidden = type.value === 'client';
      clientField.hidden = type.value === 'user';
    };
    type.addEventListener('change', toggleFields);
    toggleFields();
    const inputs = limits.map(({ key }) => h('input', { type: 'number', min: 1, placeholder: 'Unlimited', value: existing?.values[key] ?? '' }));
    return form(existing ? 'Save' : 'Create', [existing ? null : [field('Entity type', type), userField, clientField], limits.map(({ label }, i) => field(label, inputs[i]))], async () => {
      /** @type {Record<string, number | null>} */
      const values = {};
      limits.forEach(({ key }, i) => {
        if (inputs[i].value !== '') values[key] = Number(inputs[i].value);
        else if (existing?.values[key] !== undefined) values[key] = null;
      });
      if (!Object.keys(values).length) throw new Error('Enter at least one limit.');
      const entity = existing?.of ?? { user: userField.hidden ? undefined : user.value, client: clientField.hidden ? undefined : client.value };
      await c.send('POST', '/quotas', { values, ...entity });
      close();
      await refresh();
    }, button('Cancel', close));
  });
}
