// The Tenants page: what each tenant uses of its limits.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Tenant, Tenants } from './types.js' */
import { usageBar } from './charts.js';
import { h } from './dom.js';
import { bytes, number } from './format.js';
import { empty, poll, table } from './page.js';

/** @param {Context} c */
export function show(c) {
  const { box } = poll(c, () => c.get('/tenants'), /** @param {Tenants} t @returns {Child} */ (t) => {
    if (!t.supported) return empty('This cluster does not support tenants.');
    if (!t.tenants.length) return empty('No tenants are defined. Create one with moldau tenant create.');
    return tenantTable(t.tenants);
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Tenants')), box];
}

/** @param {number} n */
const byteRate = (n) => bytes(n) + '/s';

/**
 * Shows a value, and how much of its limit it uses.
 * @param {number} used @param {number | undefined} limit @param {(n: number) => string} format
 * @returns {Child}
 */
function ofLimit(used, limit, format) {
  if (!limit) return format(used);
  return [format(used), h('span', { class: 'muted' }, ' of ' + format(limit)), usageBar(used / limit, `${Math.round(used / limit * 100)}% of the limit`)];
}

/** @param {Tenant[]} tenants */
function tenantTable(tenants) {
  const head = [
    'Tenant', { text: 'Members', class: 'hide-s' }, { text: 'Storage', class: 'num' }, { text: 'Partitions', class: 'num' },
    { text: 'Produce', class: 'num hide-s' }, { text: 'Consume', class: 'num hide-s' }, { text: 'Connections', class: 'num hide-s' },
  ];
  return table(head, tenants.map(({ name, prefix, members, limits, usage }) => [
    [
      h('b', { class: 'wrap' }, name), h('div', { class: 'muted wrap' }, prefix + '*'),
      usage.bytes >= (limits['max.bytes'] ?? Infinity) ? h('span', { class: 'tag bad' }, 'Storage full') : null,
    ],
    h('span', { class: 'wrap' }, members.map((member) => member.replace(/^User:/, '')).join('; ')),
    ofLimit(usage.bytes, limits['max.bytes'], bytes),
    ofLimit(usage.partitions, limits['max.partitions'], number),
    ofLimit(usage.produceByteRate, limits['produce.byte.rate'], byteRate),
    ofLimit(usage.consumeByteRate, limits['consume.byte.rate'], byteRate),
    ofLimit(usage.connections, limits['max.connections'], number),
  ]), { label: 'Tenants' });
}
