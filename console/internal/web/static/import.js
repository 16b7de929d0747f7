// The dialog that imports messages from a file. It shows a preview before it produces anything.
/** @import { Context } from './page.js' */
/** @import { ImportResult } from './types.js' */
import { query } from './api.js';
import { button, dialog, errorMessage, field, form, h, render, select, toast } from './dom.js';
import { count } from './format.js';
import { importPreview } from './import-preview.js';
import { manualLink } from './manual-link.js';
import { subjectFields } from './produce.js';

/** @type {[string, string][]} */
const TIME_UNITS = [
  ['', 'Reject them'],
  ['days', 'Days since 1970'],
  ['seconds', 'Seconds since 1970'],
  ['milliseconds', 'Milliseconds since 1970'],
  ['microseconds', 'Microseconds since 1970'],
  ['nanoseconds', 'Nanoseconds since 1970'],
  ['schema', 'The unit of each field'],
];

/** @param {Context} c @param {string} path The API path of the topic. */
export function importFile(c, path) {
  dialog('Import messages', (close) => {
    const file = h('input', { type: 'file', required: true, accept: '.jsonl,.json,.csv,.tsv,.txt,.ndjson' }), whole = h('input', { type: 'checkbox' });
    const subjects = subjectFields(c, null), plan = h('div', { class: 'plan', 'aria-live': 'polite' });
    const timeUnit = select(TIME_UNITS);
    /** @param {boolean} dry @returns {Promise<ImportResult>} */
    const upload = async (dry) => {
      await subjects.loaded;
      const options = { dry, whole: whole.checked, timeUnit: timeUnit.value, ...subjects.read() };
      return c.send('POST', `${path}/import${query(options)}`, file.files?.[0]);
    };
    let latest = 0;
    const preview = async () => {
      const id = ++latest;
      if (!file.files?.length) return render(plan);
      render(plan, h('p', { class: 'muted' }, 'Reading the file…'));
      try {
        const result = await upload(true);
        if (id === latest) render(plan, importPreview(result));
      } catch (err) {
        if (id === latest) render(plan, h('p', { class: 'error' }, errorMessage(err)));
      }
    };
    return form('Import', [
      h('p', null, 'Supported formats: JSON lines, a JSON array, or CSV with the columns “key” and “value”. ', manualLink(c, 'Read the manual', 'use-the-console', 'export-and-import-records')),
      h('div', { class: 'stack', onchange: preview }, field('File', file),
        h('label', { class: 'check' }, whole, 'Use each entire row or object as the message value (JSON)'),
        subjects.fields, field('Numbers in the date and time fields of an Avro schema', timeUnit)),
      plan,
    ], async () => {
      latest++;
      render(plan, h('p', { class: 'muted' }, 'Importing…'));
      const { records } = await upload(false).finally(() => render(plan));
      close();
      toast(`Imported ${count(records, 'message')}.`);
      dispatchEvent(new Event('messages-changed'));
    }, button('Cancel', close));
  });
}
