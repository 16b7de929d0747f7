// The dialog that produces a message.
/** @import { Props } from './dom.js' */
/** @import { Context } from './page.js' */
import { query } from './api.js';
import { button, dialog, errorMessage, field, form, h } from './dom.js';
import { indent, offset } from './format.js';
import { hasRegistry } from './page.js';

const suggestionsMax = 1000; // The number of suggested subjects. The user can type any other subject.
const sampleRowsMax = 14;

/** @param {Context} c @param {string} path The API path of the topic. */
export function produce(c, path) {
  dialog('Produce message', (close) => {
    const key = dataInput({ rows: 1 });
    const value = dataInput({ rows: 7, autofocus: true });
    const headers = dataInput({ rows: 2, placeholder: 'name=value, one per line' });
    const tombstone = tombstoneField(value, false);
    const partition = h('input', { type: 'number', min: 0, placeholder: 'Automatic (by key)' });
    const result = h('p', { class: 'muted', 'aria-live': 'polite' });
    const subjects = subjectFields(c, null);
    const keyField = field('Key', key, 'Leave empty for a null key.');
    const valueField = field('Value', value);
    keyField.append(offerSample(c, key, subjects.inputs.key, subjects.loaded));
    valueField.append(offerSample(c, value, subjects.inputs.value, subjects.loaded));
    return form('Produce', [
      keyField, valueField, tombstone.label, subjects.fields,
      h('div', { class: 'field-pairs' }, field('Headers', headers), field('Partition', partition)), result,
    ], async () => {
      result.textContent = '';
      await subjects.confirm();
      showProduced(result, await c.send('POST', path + '/records', {
        key: key.value || null,
        value: tombstone.input.checked ? null : value.value,
        headers: headers.value.split('\n').filter(Boolean).map(parseHeader),
        partition: partition.value === '' ? null : Number(partition.value),
        ...subjects.read(),
      }));
    }, button('Close', close));
  });
}

/** @param {Props} props */
export const dataInput = (props) => h('textarea', { ...props, class: 'mono', spellcheck: 'false' });

/** @param {string} line */
function parseHeader(line) {
  const [name, ...value] = line.split('=');
  return [name, value.join('=')];
}

/** @param {HTMLElement} result @param {{topic: string, partition: number, offset: number}} produced */
export function showProduced(result, produced) {
  const { topic, partition } = produced;
  result.textContent = `Produced to ${topic}, partition ${partition} at offset ${offset(produced.offset)}.`;
  result.scrollIntoView({ block: 'nearest' });
  dispatchEvent(new Event('messages-changed'));
}

/**
 * Creates the checkbox for a null value. Typing a value clears it, and checking it hides the value, so the
 * dialog never shows a value that it does not send.
 * @param {HTMLTextAreaElement} value @param {boolean} checked
 */
export function tombstoneField(value, checked) {
  let hidden = '';
  const input = h('input', { type: 'checkbox', checked });
  input.addEventListener('change', () => {
    if (input.checked) hidden = value.value;
    value.value = input.checked ? '' : hidden;
  });
  value.addEventListener('input', () => (input.checked = false));
  return { input, label: h('label', { class: 'check' }, input, 'Null value (tombstone)') };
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
 * Creates the fields that select the subjects to serialize with. They stay hidden unless the
 * Schema Registry has subjects.
 * @param {Context} c
 * @param {('key' | 'value')[] | null} kept The parts that have a format, and need no subject.
 */
export function subjectFields(c, kept) {
  /** @param {'key' | 'value'} part */
  const subjectInput = (part) => h('input', {
    list: 'subjects', placeholder: kept?.includes(part) ? 'As in the original' : 'None',
    autocomplete: 'off', spellcheck: 'false',
  });
  const suggestions = h('datalist', { id: 'subjects' });
  const inputs = { key: subjectInput('key'), value: subjectInput('value') };
  const hint = 'Enter the data as JSON. It is serialized with the latest schema of the subject.';
  const fields = h('div', { class: 'stack', hidden: true },
    field('Key schema subject', inputs.key), field('Value schema subject', inputs.value, hint), suggestions);
  const failure = h('p', { class: 'note wrap', role: 'alert', hidden: true });
  const loaded = loadSubjects(c, kept ?? [], suggestions, inputs).then((found) => (fields.hidden = !found), (err) => {
    const effect = kept ? 'new data will be sent' : 'the data will be sent';
    failure.textContent = `Cannot look up the topic’s schemas, so ${effect} without a schema: ${errorMessage(err)}`;
    failure.hidden = false;
  });
  /** Waits for the subjects. It fails if the user has not yet seen that they are unavailable. */
  const confirm = async () => {
    const warned = !failure.hidden;
    await loaded;
    if (warned || failure.hidden) return;
    throw new Error('Nothing was produced. Submit again to produce the message without a schema.');
  };
  const read = () => ({ keySubject: inputs.key.value.trim(), valueSubject: inputs.value.value.trim() });
  return { fields: [failure, fields], failure, inputs, loaded, confirm, read };
}

/**
 * Suggests the registry's subjects and preselects those of the topic. Returns whether the registry has any subjects.
 * @param {Context} c @param {string[]} kept @param {HTMLElement} suggestions
 * @param {Record<'key' | 'value', HTMLInputElement>} inputs
 */
async function loadSubjects(c, kept, suggestions, inputs) {
  if (!await hasRegistry(c)) return false;
  /** @type {string[]} */
  const subjects = await c.get('/registry/subjects');
  suggestions.replaceChildren(...subjects.slice(0, suggestionsMax).map((name) => h('option', { value: name })));
  for (const part of /** @type {const} */ (['key', 'value'])) {
    const subject = `${c.parts[0]}-${part}`;
    if (!kept.includes(part) && subjects.includes(subject)) inputs[part].value ||= subject;
  }
  return subjects.length > 0;
}
