// The table of client quotas, and the dialog that edits a quota.
/** @import { Refresh } from './acls.js' */
/** @import { Context } from './page.js' */
/** @import { Quota } from './types.js' */
import { spaced } from './acls.js';
import { Basis } from './conflict.js';
import { button, dangerous, dialog, field, form, h, select } from './dom.js';
import { bytes } from './format.js';
import { table } from './page.js';

/** @param {Context} c @param {Quota[]} quotas @param {Refresh} refresh */
export function quotaTable(c, quotas, refresh) {
  return table(['Entity', 'Limits', ''], quotas.map((quota) => [
    h('b', { class: 'wrap' }, quota.who),
    Object.entries(quota.values).map(([key, value = 0]) => formatLimit(key, value)).join(', '),
    c.may('cluster:alter_configs') && h('div', { class: 'buttons' },
      button('Edit quota', () => editQuota(c, quota, refresh)),
      button('Delete quota', () => deleteQuota(c, quota, refresh), { class: 'danger' })),
  ]), { label: 'Quotas' });
}

const rateHint = 'For example 10 MB/s. A number without a unit is in bytes per second.';
const limits = [
  { key: 'producer_byte_rate', label: 'Producer byte rate', hint: rateHint },
  { key: 'consumer_byte_rate', label: 'Consumer byte rate', hint: rateHint },
  { key: 'request_percentage', label: 'Request percentage (% of one thread)' },
  { key: 'controller_mutation_rate', label: 'Created and deleted partitions per second' },
  { key: 'connection_creation_rate', label: 'New connections per second', ofAddress: true },
];

/** @param {Quota | null} quota */
const basisOf = (quota) => new Basis(
  Object.fromEntries(Object.entries(quota?.values ?? {}).map(([key, value]) => [key, String(value)])));

/** @param {Context} c @param {Quota} quota @param {Refresh} refresh */
function deleteQuota(c, quota, refresh) {
  const basis = basisOf(quota), text = `All limits of ${quota.who} will be removed. A default quota may then apply.`;
  dialog('Delete this quota?', (close) => dangerous(form('Delete quota', h('p', { class: 'wrap' }, text), async () => {
    await basis.send((seen) => c.send('POST', '/quotas', {
      ...quota.of, seen, values: Object.fromEntries(Object.keys(seen).map((key) => [key, null])),
    }));
    close();
    await refresh();
  }, button('Cancel', close))));
}

/** @param {string} key @param {number} value */
const formatLimit = (key, value) => `${spaced(key)} ${key.endsWith('byte_rate') ? bytes(value) + '/s' : value}`;

/** @param {Context} c @param {Quota | null} existing @param {Refresh} refresh @param {string} [username] The initial user. */
export function editQuota(c, existing, refresh, username) {
  dialog(existing ? 'Edit quota for ' + existing.who : 'Create quota', (close) => {
    const type = select([
      ['user', 'User'], ['client', 'Client ID'], ['both', 'User and client ID'], ['ip', 'Address'],
    ]);
    const user = h('input', { placeholder: 'Default for all users', value: username }), client = h('input', { placeholder: 'Default for all client IDs' });
    const userField = field('User', user), clientField = field('Client ID', client);
    const ip = h('input', { placeholder: 'Default for all addresses' }), ipField = field('IP address', ip);
    const inputs = limits.map(({ key }) => h('input', { placeholder: 'Unlimited', value: existing?.values[key] }));
    const limitFields = limits.map(({ label, hint }, i) => field(label, inputs[i], hint));
    const toggleFields = () => {
      const isAddress = existing ? 'ip' in existing.of : type.value === 'ip';
      userField.hidden = isAddress || type.value === 'client';
      clientField.hidden = isAddress || type.value === 'user';
      ipField.hidden = !isAddress;
      limits.forEach(({ ofAddress = false }, i) => (limitFields[i].hidden = ofAddress !== isAddress));
    };
    type.addEventListener('change', toggleFields);
    toggleFields();
    let basis = basisOf(existing);
    for (const input of [type, user, client, ip]) input.addEventListener('input', () => (basis = basisOf(null)));
    const entityFields = existing ? null : [field('Entity type', type), userField, clientField, ipField];
    return form(existing ? 'Save' : 'Create', [entityFields, limitFields], async () => {
      /** @type {Record<string, string | null>} */
      const values = {};
      limits.forEach(({ key }, i) => { // An unedited limit keeps another user's change.
        const text = inputs[i].value.trim();
        if (!limitFields[i].hidden && text !== String(existing?.values[key] ?? '')) values[key] = text || null;
      });
      if (!Object.keys(values).length) throw new Error(existing ? 'Change a limit.' : 'Enter at least one limit.');
      const given = (/** @type {HTMLInputElement} */ input) => (input.closest('[hidden]') ? undefined : input.value);
      const entity = existing?.of ?? { user: given(user), client: given(client), ip: given(ip) };
      await basis.send((seen) => c.send('POST', '/quotas', { values, seen, ...entity }));
      close();
      await refresh();
    }, button('Cancel', close));
  });
}
