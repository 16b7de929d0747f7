// The configuration table of a topic, group or broker.
/** @import { Context } from './page.js' */
/** @import { ConfigEntry } from './types.js' */
import { button, dialog, errorMessage, field, form, h } from './dom.js';
import { poll, table } from './page.js';

/**
 * Removes the HTML tags that Apache Kafka's property documentation contains.
 * @param {string} doc
 */
const stripTags = (doc) => doc.replace(/<\/?(code|p|a|ul|ol|li|br|b|i|em|strong|pre|table|tr|td|th)\b[^>]*>/g, ' ')
  .replaceAll('&lt;', '<').replaceAll('&gt;', '>').replace(/\s+/g, ' ').trim();

/** @param {ConfigEntry} entry */
const displayValue = (entry) => (entry.sensitive ? '(hidden)' : entry.value || '(empty)');

/**
 * @param {Context} c
 * @param {string} path The API path of the configuration.
 */
export function configTable(c, path) {
  const applyFilter = () => {
    for (const row of box.querySelector('tbody')?.rows ?? []) row.hidden = !row.textContent.toLowerCase().includes(filter.value.toLowerCase());
  };
  const filter = h('input', { type: 'search', placeholder: 'Filter properties', 'aria-label': 'Filter properties', oninput: applyFilter });
  const { box, refresh } = poll(c, () => c.get(path), (/** @type {{settings: ConfigEntry[]}} */ { settings }) => {
    const entries = [...settings].sort((a, b) => Number(b.own) - Number(a.own) || a.name.localeCompare(b.name));
    queueMicrotask(applyFilter);
    return table(['Property', 'Value', { text: 'Source', class: 'hide-s' }, ''], entries.map((e) => [
      [h('span', { class: 'wrap ' + (e.own ? 'strong' : '') }, e.name), e.doc ? h('small', { class: 'doc' }, stripTags(e.doc)) : null],
      h('code', { class: 'wrap' }, displayValue(e)),
      e.own ? h('span', { class: 'tag on' }, 'overridden') : h('small', null, e.source.replace(/ config$/, '')),
      c.readOnly ? '' : e.readOnly ? h('small', null, 'requires restart') : button('Edit', () => edit(c, path, e, refresh), { 'data-key': 'set-' + e.name }),
    ]), { label: 'Configuration' });
  }, 15000); // Keep polling, because a broker may apply a change only after it was acknowledged.
  return [h('div', { class: 'tools' }, filter), box];
}

/**
 * Opens the dialog that edits a property. It shows the old value next to the new value.
 * @param {Context} c @param {string} path @param {ConfigEntry} entry @param {() => Promise<void>} refresh
 */
function edit(c, path, entry, refresh) {
  dialog(entry.name, (close) => {
    const value = h('input', { value: entry.sensitive ? '' : entry.value, autofocus: true, class: 'mono' });
    const diff = h('p', { class: 'diff mono' }), error = h('p', { class: 'error', role: 'alert' });
    const showDiff = () => diff.replaceChildren(h('del', null, displayValue(entry)), ' → ', h('ins', null, value.value || '(empty)'));
    value.addEventListener('input', showDiff);
    showDiff();
    /** @param {{set: Record<string, string>} | {reset: string[]}} change */
    const apply = async (change) => {
      await c.send('POST', path + (path.includes('?') ? '&' : '?') + 'dry=1', change);
      await c.send('POST', path, change);
      close();
      await refresh();
    };
    const reset = () => apply({ reset: [entry.name] }).catch((err) => (error.textContent = errorMessage(err)));
    return form('Save', [
      entry.doc ? h('p', { class: 'muted' }, stripTags(entry.doc)) : null, field('Value', value), diff, entry.default ? h('small', null, `Default: ${entry.default}`) : null, error,
    ], () => apply({ set: { [entry.name]: value.value } }), [button('Cancel', close), entry.own ? button('Reset to default', reset) : null]);
  });
}
