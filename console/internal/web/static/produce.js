// The dialog that produces a message.
/** @import { Props } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Message, Payload } from './types.js' */
import { query } from './api.js';
import { button, dialog, errorMessage, field, form, h } from './dom.js';
import { indent, number } from './format.js';
import { hasRegistry } from './page.js';

const suggestionsMax = 1000; // The number of suggested subjects. The user can type any other subject.
const sampleRowsMax = 14;

/**
 * Produces a new message, or an edited copy of a message. Unedited parts keep their exact bytes.
 * @param {Context} c @param {string} path @param {Message | null} original
 */
export function produce(c, path, original) {
  dialog(original ? 'Edit and resend message' : 'Produce message', (close) => {
    const key = payloadEditor(original?.key, { rows: 1 }), value = payloadEditor(original?.value, { rows: 7, autofocus: true }), headers = headerEditor(original);
    const tombstone = h('input', { type: 'checkbox', checked: original?.value.form === 'null' });
    const partition = h('input', { type: 'number', min: 0, placeholder: 'Automatic (by key)' });
    const result = h('p', { class: 'muted', 'aria-live': 'polite' }), subjects = subjectFields(c, original);
    const keyField = field('Key', key.input, 'Leave empty for a null key.'), valueField = field('Value', value.input);
    if (!original) {
      keyField.append(offerSample(c, key.input, subjects.inputs.key, subjects.loaded));
      valueField.append(offerSample(c, value.input, subjects.inputs.value, subjects.loaded));
    }
    return form('Produce', [
      keyField, valueField, h('label', { class: 'check' }, tombstone, 'Null value (tombstone)'),
      subjects.fields, h('div', { class: 'field-pairs' }, field('Headers', headers.input), field('Partition', partition)), result,
    ], async () => {
      result.textContent = '';
      const warned = !subjects.failure.hidden;
      await subjects.loaded;
      if (!warned && !subjects.failure.hidden) throw new Error('Nothing was produced. Submit again to produce the message without a schema.');
      const hadEmptyKey = (original?.key.form === 'text' && original.key.text === '') || original?.key.base64 === ''; // An empty key differs from a null key.
      const k = key.read(), v = tombstone.checked ? { text: null, base64: '' } : value.read();
      /** @type {{partition: number, offset: number}} */
      const produced = await c.send('POST', path + '/records', {
        key: k.text || (hadEmptyKey ? k.text : null), keyBase64: k.base64, value: v.text, valueBase64: v.base64,
        ...headers.read(), ...subjects.read(), ...(partition.value === '' ? {} : { partition: Number(partition.value) }),
      });
      result.textContent = `Produced to partition ${produced.partition} at offset ${number(produced.offset)}.`;
      dispatchEvent(new Event('messages-changed'));
    }, button('Close', close));
  });
}

/**
 * Fills an editor with a sample of the selected subject, unless the editor has the user's text. Returns a
 * note about the sample.
 * @param {Context} c @param {HTMLTextAreaElement} editor @param {HTMLInputElement} subject
 * @param {Promise<unknown>} preselected Settles when the page has selected the topic's subject.
 */
function offerSample(c, editor, subject, preselected) {
  const note = h('small', { class: 'wrap', hidden: true }), rows = editor.rows;
  let offered = '', latest = 0;
  const update = async () => {
    const id = ++latest, name = subject.value.trim();
    let sample = '';
    let text;
    try {
      if (name) sample = indent(/** @type {{sample: string}} */ (await c.get('/schema/sample' + query({ subject: name }))).sample);
      text = sample && `This is a sample of the schema ${name}. Replace its values.`;
    } catch (err) {
      text = 'Cannot create a sample: ' + errorMessage(err);
    }
    if (id !== latest || (editor.value && editor.value !== offered)) return;
    editor.value = offered = sample;
    editor.rows = Math.max(rows, Math.min(sample.split('\n').length, sampleRowsMax));
    editor.setSelectionRange(0, 0);
    editor.scrollTop = 0;
    note.textContent = text;
    note.hidden = !text;
  };
  preselected.then(update);
  editor.addEventListener('input', () => (note.hidden = true));
  subject.addEventListener('change', update);
  return note;
}

/**
 * Creates the editor for a key or value.
 * @param {Payload | undefined} original @param {Props} props
 */
function payloadEditor(original, props) {
  const bytes = original?.form === 'binary' ? original.text : original?.base64; // Decoded text would not be encoded again.
  const binary = bytes !== undefined, text = original && !binary ? original.text : '';
  const input = h('textarea', { ...props, class: 'mono', spellcheck: 'false', value: text, placeholder: binary ? 'Binary data. It is sent unchanged unless you type here.' : null });
  const initial = input.value; // A textarea normalizes line endings.
  return { input, read: () => (input.value !== initial ? { text: input.value, base64: '' } : bytes ? { text: null, base64: bytes } : { text, base64: '' }) };
}

/**
 * Creates the editor for headers, one per line. An unedited line keeps its exact bytes.
 * @param {Message | null} original
 */
function headerEditor(original) {
  const initial = (original?.headers ?? []).map((pair, i) => ({ pair, form: original?.headerForms?.[i] ?? 'text', line: pair.join('=').replace(/\r\n?|\n/g, '⏎') }));
  const input = h('textarea', { rows: Math.min(Math.max(initial.length, 2), 6), class: 'mono', placeholder: 'name=value, one per line', value: initial.map((o) => o.line).join('\n') });
  const read = () => {
    const headers = input.value.split('\n').filter(Boolean).map((line) => {
      const [name, ...value] = line.split('=');
      return initial.find((o) => o.line === line) ?? { pair: [name, value.join('=')], form: 'text' };
    });
    return { headers: headers.map((o) => o.pair), headerForms: headers.map((o) => o.form) };
  };
  return { input, read };
}

/**
 * Creates the fields that select the subjects to serialize with. They stay hidden unless the
 * Schema Registry has subjects.
 * @param {Context} c @param {Message | null} original
 */
export function subjectFields(c, original) {
  const subjectInput = () => h('input', { list: 'subjects', placeholder: 'None', autocomplete: 'off', spellcheck: 'false' });
  const suggestions = h('datalist', { id: 'subjects' }), inputs = { key: subjectInput(), value: subjectInput() };
  const fields = h('div', { class: 'stack', hidden: true },
    field('Key schema subject', inputs.key), field('Value schema subject', inputs.value, 'Enter the data as JSON. It is serialized with the latest schema of the subject.'), suggestions);
  const failure = h('p', { class: 'note wrap', role: 'alert', hidden: true });
  const loaded = loadSubjects(c, original, suggestions, inputs).then((found) => (fields.hidden = !found), (err) => {
    failure.textContent = `Cannot look up the topic’s schemas, so the data will be sent without a schema: ${errorMessage(err)}`;
    failure.hidden = false;
  });
  return { fields: [failure, fields], failure, inputs, loaded, read: () => ({ keySubject: inputs.key.value.trim(), valueSubject: inputs.value.value.trim() }) };
}

/**
 * Suggests the registry's subjects and preselects those of the topic or the original message.
 * Returns whether the registry has any subjects.
 * @param {Context} c @param {Message | null} original @param {HTMLElement} suggestions @param {Record<'key' | 'value', HTMLInputElement>} inputs
 */
async function loadSubjects(c, original, suggestions, inputs) {
  if (!await hasRegistry(c)) return false;
  /** @type {string[]} */
  const subjects = await c.get('/registry/subjects');
  suggestions.replaceChildren(...subjects.slice(0, suggestionsMax).map((name) => h('option', { value: name })));
  for (const part of /** @type {const} */ (['key', 'value'])) {
    const topicSubject = `${c.parts[0]}-${part}`, id = original?.[part].schema?.match(/^schema (\d+)$/)?.[1];
    /** @type {{subject: string}[] | null} */
    const versions = id ? await c.get(`/registry/schemas/ids/${id}/versions`) : null;
    const candidates = versions?.map((v) => v.subject) ?? (original ? [] : subjects);
    if (!inputs[part].value) inputs[part].value = candidates.includes(topicSubject) ? topicSubject : versions?.[0]?.subject ?? '';
  }
  return subjects.length > 0;
}
