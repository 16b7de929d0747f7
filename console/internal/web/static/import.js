// The dialog that imports messages from a file. It shows a preview before it produces anything.
/** @import { Params } from './api.js' */
/** @import { Context } from './page.js' */
/** @import { ImportResult, Job } from './types.js' */
import { query, request } from './api.js';
import { button, dialog, errorMessage, field, form, h, render, select, toast } from './dom.js';
import { count } from './format.js';
import { importPreview } from './import-preview.js';
import { isActive, jobPanel, newJobId } from './job-panel.js';
import { manualLink } from './manual-link.js';
import { apiUrl } from './page.js';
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
    const content = h('div', { class: 'stack' }), uploads = new AbortController();
    let jobId = newJobId();
    /** @template T @param {Params} params @returns {Promise<T>} */
    const upload = async (params) => {
      await subjects.loaded;
      const options = { ...params, whole: whole.checked, timeUnit: timeUnit.value, ...subjects.read() };
      return request('POST', apiUrl(c, `${path}/import${query(options)}`), file.files?.[0], uploads.signal);
    };
    let isSubmitted = false;
    const cancel = async () => {
      uploads.abort();
      close();
      if (!isSubmitted) return;
      try {
        await c.send('POST', `${path}/jobs/${jobId}/stop`);
        toast('The import had already started, and was stopped. The Jobs page shows what it has sent.');
      } catch { /* The job has not started. */ }
    };
    /** @param {Job} job */
    const onChange = (job) => {
      if (!isActive(job)) dispatchEvent(new Event('messages-changed'));
      if (job.state !== 'done') return;
      close();
      toast(`Imported ${count(job.sent, 'message')}.`);
    };
    let latest = 0;
    const preview = async () => {
      const id = ++latest;
      jobId = newJobId();
      if (!file.files?.length) return render(plan);
      render(plan, h('p', { class: 'muted' }, 'Reading the file…'));
      try {
        /** @type {ImportResult} */
        const result = await upload({ dry: true });
        const warning = result.notStored && h('p', { class: 'note wrap' },
          `You can stop this import, but not continue it, because ${result.notStored}`);
        if (id === latest) render(plan, warning, importPreview(result));
      } catch (err) {
        if (id === latest) render(plan, h('p', { class: 'error' }, errorMessage(err)));
      }
    };
    render(content, form('Import', [
      h('p', null, 'Supported formats: JSON lines, a JSON array, or CSV with the columns “key” and “value”. ', manualLink(c, 'Read the manual', 'use-the-console', 'export-and-import-records')),
      h('div', { class: 'stack', onchange: preview }, field('File', file),
        h('label', { class: 'check' }, whole, 'Use each entire row or object as the message value (JSON)'),
        subjects.fields, field('Numbers in the date and time fields of an Avro schema', timeUnit)),
      plan,
    ], async () => {
      latest++;
      isSubmitted = true;
      render(plan, h('p', { class: 'muted' }, 'Uploading and checking the file…'));
      /** @type {Job} */
      const job = await upload({ job: jobId, name: file.files?.[0]?.name }).finally(() => render(plan));
      const panel = jobPanel(c, job, { file: file.files?.[0], onChange });
      render(content, panel.element, h('div', { class: 'buttons' }, button('Close', close)));
      content.dispatchEvent(new Event('submitted', { bubbles: true }));
    }, button('Cancel', cancel)));
    return content;
  });
}
