// The table of client quotas, and the dialog that edits a quota.
/** @import { Refresh } from './acls.js' */
/** @import { Context } from './page.js' */
/** @import { Quota } from './types.js' */
import { spaced } from './acls.js';
import { button, dialog, field, form, h, select } from './dom.js';
import { bytes } from './format.js';
import { table } from './page.js';

/** @param {Context} c @param {Quota[]} quotas @param {Refresh} refresh */
export function quotaTable(c, quotas, refresh) {
  return table(['Entity', 'Limits', ''], quotas.map((quota) => [
    h('b', { class: 'wrap' }, quota.who),
    Object.entries(quota.values).map(([key, value = 0]) => formatLimit(key, value)).join(', '),
    c.may('cluster:alter_configs') && button('Edit quota', () => editQuota(c, quota, refresh)),
  ]), { label: 'Quotas' });
}

const limits = [
  { key: 'producer_byte_rate', label: 'Producer byte rate (bytes/s)' },
  { key: 'consumer_byte_rate', label: 'Consumer byte rate (bytes/s)' },
  { key: 'request_percentage', label: 'Request percentage (% of one thread)' },
];

/** @param {string} key @param {number} value */
const formatLimit = (key, value) => `${spaced(key)} ${key.endsWith('byte_rate') ? bytes(value) + '/s' : value}`;

/** @param {Context} c @param {Quota | null} existing @param {Refresh} refresh @param {string} [username] The initial user. */
export function editQuota(c, existing, refresh, username) {
  dialog(existing ? 'Edit quota for ' + existing.who : 'Create quota', (close) => {
    const type = select([['user', 'User'], ['client', 'Client ID'], ['both', 'User and client ID']]);
    const user = h('input', { placeholder: 'Default for all users', value: username }), client = h('input', { placeholder: 'Default for all client IDs' });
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
