// The configuration table of a topic, group or broker.
/** @import { Context } from './page.js' */
/** @import { ConfigEntry } from './types.js' */
import { Basis } from './conflict.js';
import { asyncButton, breakable, button, confirmByName, dialog, field, form, h, render } from './dom.js';
import { number } from './format.js';
import { manualLink } from './manual-link.js';
import { poll, table } from './page.js';

/**
 * Removes the HTML tags that Apache Kafka's property documentation contains.
 * @param {string} doc
 */
const stripTags = (doc) => doc.replace(/<\/?(code|p|a|ul|ol|li|br|b|i|em|strong|pre|table|tr|td|th)\b[^>]*>/g, ' ')
  .replaceAll('&lt;', '<').replaceAll('&gt;', '>').replace(/\s+/g, ' ').trim();

/** @param {ConfigEntry} entry */
const displayValue = (entry) => (entry.sensitive ? '(hidden)' : entry.readable || entry.value || '(empty)');

/**
 * @param {Context} c
 * @param {string} path The API path of the configuration.
 * @param {'topic' | 'group' | 'cluster'} resource The resource whose ACLs apply.
 */
export function configTable(c, path, resource) {
  const applyFilter = () => {
    for (const row of box.querySelector('tbody')?.rows ?? []) row.hidden = !row.textContent.toLowerCase().includes(filter.value.toLowerCase());
  };
  const filter = h('input', { type: 'search', placeholder: 'Filter properties', 'aria-label': 'Filter properties', oninput: applyFilter });
  const { box, refresh } = poll(c, () => c.get(path), (/** @type {{settings: ConfigEntry[]}} */ { settings }) => {
    const entries = [...settings].sort((a, b) => Number(b.own) - Number(a.own) || a.name.localeCompare(b.name));
    queueMicrotask(applyFilter);
    return table([{ text: 'Property', class: 'property' }, { text: 'Value', class: 'property-value' }, { text: 'Source', class: 'hide-s fit' }, { text: '', class: 'num' }], entries.map((e) => [
      [h('span', { class: e.own ? 'strong' : null }, breakable(e.name)), e.doc ? h('small', { class: 'doc' }, stripTags(e.doc)) : null],
      e.readable ? [displayValue(e), h('small', { class: 'doc mono' }, e.value)] : h('code', { class: 'wrap' }, breakable(displayValue(e))),
      e.own ? h('span', { class: 'tag on' }, 'overridden') : h('small', null, e.source.replace(/ config$/, '')),
      !c.may(resource + ':alter_configs') ? '' : e.readOnly ? h('small', null, 'requires restart') : button('Edit', () => edit(c, path, e, refresh), { 'data-key': 'set-' + e.name }),
    ]), { label: 'Configuration' });
  }, 15000); // Keep polling, because a broker may apply a change only after it was acknowledged.
  return [h('div', { class: 'tools' }, filter), box];
}

/** @typedef {{set: Record<string, string>} | {reset: string[]}} Change */
/** @typedef {{resource: string, reason: string, records: number, total: number}} Loss */
/** @typedef {{readable: Record<string, string>, losses: Loss[]}} Preview */

const previewDelayMs = 300, lossesShownMax = 5;

/** @param {Loss[]} losses */
const lossNote = (losses) => h('div', { class: 'note bad' },
  losses.slice(0, lossesShownMax).map((loss) => h('p', { class: 'wrap' },
    h('b', null, loss.records < 0 ? `Data of ${loss.resource} can be lost` : `Deletes up to ${number(loss.records)} of ${number(loss.total)} messages in ${loss.resource}`), `: ${loss.reason}.`)),
  losses.length > lossesShownMax ? h('p', null, `And ${number(losses.length - lossesShownMax)} more.`) : null);

/** @param {string} name */
export function unitHint(name) {
  if (name.endsWith('.ms')) return 'For example 7 days, 12h or 30m. A number without a unit is in milliseconds.';
  return name.endsWith('.bytes') ? 'For example 500 MB or 10 GiB. A number without a unit is in bytes.' : undefined;
}

/**
 * Opens the dialog that edits a property. It shows the old value next to the new value, and asks again
 * before a change that deletes messages.
 * @param {Context} c @param {string} path @param {ConfigEntry} entry @param {() => Promise<void>} refresh
 */
function edit(c, path, entry, refresh) {
  dialog(entry.name, (close) => {
    const exact = entry.readable && !entry.readable.startsWith('about') ? entry.readable : entry.value;
    const value = h('input', { value: entry.sensitive ? '' : exact, autofocus: true, class: 'mono' });
    const diff = h('p', { class: 'diff mono' }), effect = h('div', { 'aria-live': 'polite' });
    const basis = new Basis(entry.sensitive ? {} : { [entry.name]: entry.value });
    const isBroker = path.startsWith('/nodes/'), isShared = entry.source.startsWith('dynamic default');
    const all = h('input', { type: 'checkbox', checked: isShared });
    const url = () => path + (isBroker && all.checked ? '?all-brokers=true' : '');
    /** @param {string} after */
    const showDiff = (after) => diff.replaceChildren(h('del', null, displayValue(entry)), ' → ', h('ins', null, after || '(empty)'));
    const typed = () => ({ set: { [entry.name]: value.value } });
    /** @param {Change} change @returns {Promise<Preview>} */
    const dryRun = (change) => c.send('POST', url() + (url().includes('?') ? '&' : '?') + 'dry=1', change);
    let timer = 0;
    const preview = async () => {
      const text = value.value, result = await dryRun(typed()).catch(() => null); // Saving reports the error.
      if (!result || text !== value.value) return;
      showDiff(result.readable[entry.name]);
      render(effect, result.losses.length ? lossNote(result.losses) : null);
    };
    value.addEventListener('input', () => {
      showDiff(value.value);
      render(effect);
      clearTimeout(timer);
      if (unitHint(entry.name)) timer = setTimeout(preview, previewDelayMs);
    });
    /** @param {Change} change */
    const apply = async (change) => {
      clearTimeout(timer);
      const { losses } = await dryRun(change);
      const save = () => basis.send((seen) => c.send('POST', url(), { ...change, seen })).then(() => void refresh());
      if (!losses.length) await save();
      close();
      if (losses.length) confirmByName({ title: `Change ${entry.name}`, text: 'Lost messages cannot be recovered.', details: lossNote(losses), name: c.parts[0], label: 'Change and lose data' }, save);
    };
    const reset = () => apply({ reset: [entry.name] });
    return form('Save', [
      entry.doc ? h('p', { class: 'muted' }, stripTags(entry.doc)) : null, field('Value', value, unitHint(entry.name)), diff, effect,
      isBroker && h('label', { class: 'check' }, all, 'Apply to all brokers that do not override it'),
      entry.default ? h('small', null, `Default: ${entry.readableDefault ?? entry.default}`) : null,
      h('small', null, /retention|cleanup|compaction|segment/.test(entry.name)
        ? manualLink(c, 'Manual: retention and compaction', 'configure-retention-and-compaction')
        : manualLink(c, 'Manual: configuration', 'reference/configuration')),
    ], () => apply(typed()), [
      button('Cancel', close), (entry.own || isShared) && asyncButton('Reset to default', reset),
    ]);
  });
}
