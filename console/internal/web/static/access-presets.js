// The dialogs that grant the ACLs of a producer or a consumer, to a new or an existing user.
/** @import { Context } from './page.js' */
/** @import { Access, Acl, UserAccess } from './types.js' */
import { accessList, confirmation, exposureField, grants, principalName } from './acls.js';
import { isUnconfirmed } from './api.js';
import { button, dialog, errorMessage, field, form, h, render } from './dom.js';
import { count } from './format.js';
import { manualLink } from './manual-link.js';
import { link, navigate } from './page.js';

/** @typedef {{rules: Acl[]}} Preset */

const previewDelayMs = 300;

/** @param {HTMLInputElement} input */
const names = (input) => input.value.split(/[\s,]+/).filter(Boolean);

/**
 * Creates the fields of the presets, with a preview of their ACLs.
 * @param {Context} c @param {HTMLInputElement} who The field with the user. @param {string} type The prefix that makes its value a principal.
 */
function presetFields(c, who, type) {
  const produce = h('input', { placeholder: 'Topics, separated by commas', autofocus: !!who.value }), consume = h('input', { placeholder: 'Topics, separated by commas' });
  const groups = h('input', { placeholder: 'The username' }), transactionalIds = h('input', { placeholder: 'None' }), prefixed = h('input', { type: 'checkbox' });
  const result = h('div', { 'aria-live': 'polite' }), exposure = exposureField();
  const isEmpty = () => ![produce, consume, groups, transactionalIds].some((input) => names(input).length);
  /** @param {string} search @returns {Promise<Preset>} */
  const send = (search) => c.send('POST', '/access/preset?' + search + exposure.parameter(), {
    principal: type + who.value.trim(), produce: names(produce), consume: names(consume), groups: names(groups), transactionalIds: names(transactionalIds), prefixed: prefixed.checked,
  });
  let timer = 0, latest = 0;
  /** @param {number} id */
  const preview = async (id) => {
    const content = await send('dry=1&').then(({ rules }) => [
      h('div', { class: 'card', tabindex: 0 }, h('h2', null, `Grants ${count(rules.length, 'ACL')}`), grants(rules)),
      rules[0]?.principal === 'User:*' && h('p', { class: 'note' }, 'These ACLs apply to all users.'),
    ], (err) => h('small', { class: 'error' }, errorMessage(err)));
    if (id === latest) render(result, content);
  };
  const schedule = () => {
    const id = ++latest;
    clearTimeout(timer);
    render(result);
    if (!isEmpty() && who.value.trim()) timer = setTimeout(() => result.isConnected && preview(id), previewDelayMs);
  };
  who.addEventListener('input', schedule);
  const element = h('div', { class: 'preset', oninput: schedule },
    h('div', { class: 'field-pairs' },
      field('Produces to', produce, 'May create and write these topics, and register their schemas.'), field('Consumes from', consume, 'May read these topics and their schemas.'),
      field('Consumer groups', groups), field('Transactional IDs', transactionalIds)),
    h('label', { class: 'check' }, prefixed, 'Treat the names as prefixes'), exposure.element,
    result, h('small', null, manualLink(c, 'Manual: ACLs', 'manage-acls')));
  return { element, isEmpty, grant: () => send('') };
}

/** @param {Context} c @param {string} principal Empty to let the user enter it. */
export function grantAccess(c, principal) {
  dialog(principal ? `Grant access to ${principalName(principal)}` : 'Grant access', (close) => {
    const who = h('input', { required: true, autofocus: true, placeholder: 'Username, Group:NAME, or * for all users', value: principal });
    const preset = presetFields(c, who, '');
    return form('Grant', [principal ? null : field('Principal', who), preset.element], async () => {
      const { rules } = await preset.grant();
      close();
      if (!principal) navigate(link(c, 'access', rules[0].principal));
    }, button('Cancel', close));
  });
}

/** @param {Context} c */
export function createUser(c) {
  dialog('Create user', (close) => {
    const name = h('input', { required: true, autofocus: true, autocomplete: 'off' });
    const password = h('input', { type: 'password', autocomplete: 'new-password', placeholder: 'Generate one' });
    const generated = crypto.getRandomValues(new Uint8Array(16)).reduce(appendHex, '');
    const preset = presetFields(c, name, 'User:');
    const inherited = h('div'), keep = confirmation('keep-acls', 'Let the new user have this access');
    name.addEventListener('input', () => {
      keep.input.checked = false;
      render(inherited);
    });
    const credentials = h('div', { class: 'field-pairs' }, field('Username', name), field('Password', password));
    let prepared = '';
    /** @param {string} username */
    const prepare = async (username) => {
      /** @type {Access} */
      const { users } = await c.get('/access');
      if (users.some((user) => user.name === username)) throw new Error(`The user ${username} already exists. Change its password on its page.`);
      /** @type {UserAccess} */
      const { access, invalidName } = await c.get('/users/access?name=' + encodeURIComponent(username));
      if (invalidName) throw new Error(invalidName);
      if (access.length && !keep.input.checked) {
        render(inherited, [accessList(access), keep.element]);
        throw new Error(`The name ${username} already has access. Accept it, or delete it on the name’s page.`);
      }
      if (!preset.isEmpty()) await preset.grant(); // The password comes last, so that the form can be submitted again after a failure.
    };
    return form('Create', [credentials, preset.element, inherited], async () => {
      const username = name.value.trim(), path = '/users?keep-acls=true', secret = password.value || generated;
      const attempt = JSON.stringify([username, secret]);
      if (attempt !== prepared || !isUnconfirmed(path)) await prepare(username);
      prepared = attempt;
      await c.send('POST', path, { name: username, password: secret, seen: {} });
      close();
      navigate(link(c, 'access', 'User:' + username));
      if (secret === generated) showPassword(username, secret);
    }, button('Cancel', close));
  });
}

/** @param {string} text @param {number} byte */
const appendHex = (text, byte) => text + byte.toString(16).padStart(2, '0');

/** @param {string} username @param {string} password */
function showPassword(username, password) {
  const quoted = JSON.stringify(username).replaceAll('\\', '\\\\'); // A properties file also removes one escape.
  const properties = 'sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.'
    + `ScramLoginModule required username=${quoted} password="${password}";`;
  dialog(`Password of ${username}`, (close) => h('div', { class: 'stack' },
    h('p', null, 'Copy the password now. It cannot be shown again.'), h('code', { class: 'command' }, password),
    h('p', null, 'Add these properties to the address and the TLS settings in the client’s file.'),
    h('pre', { class: 'json card', tabindex: 0 }, properties), h('div', { class: 'buttons' }, button('Done', close))));
}
