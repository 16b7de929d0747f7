// The dialog that sends a copy of a message. It submits only the edits, and the server reads the other bytes.
/** @import { Props } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Message } from './types.js' */
import { query } from './api.js';
import { button, dialog, field, form, h, select } from './dom.js';
import { indent, offset } from './format.js';
import { dataInput, showProduced, subjectFields, tombstoneField } from './produce.js';

/** @typedef {{text: string | null, as: string, schema?: string, problem?: string}} Editable */
/** @typedef {{name: string, value: Editable, failure?: boolean}} Header */
/**
 * @typedef {object} Draft
 * @property {string} fingerprint
 * @property {number} timestamp
 * @property {string} [transaction]
 * @property {string} to
 * @property {boolean} [deadLetter]
 * @property {Editable} key
 * @property {Editable} value
 * @property {Header[]} headers
 */

/**
 * @param {Context} c @param {string} path The API path of the topic.
 * @param {Message} message @param {Record<string, string | null>} formats The formats in which the page shows it.
 */
export async function resend(c, path, message, formats) {
  const topic = c.parts[0];
  const position = { partition: message.partition, offset: message.offset };
  /** @type {Draft} */
  const draft = await c.get(`${path}/resend${query({ ...formats, ...position })}`);
  if (draft.timestamp !== message.timestamp) {
    throw new Error('Another message now has this offset, because the topic was recreated or truncated. Search again.');
  }
  const destination = h('b', null, draft.to);
  dialog('Edit and resend message', (close) => {
    const key = editor(draft.key, { rows: 1 });
    const value = editor(draft.value, { rows: 7, autofocus: true });
    const tombstone = tombstoneField(value.input, draft.value.text === null);
    const headers = headerList(draft);
    const to = h('input', { required: true, value: draft.to, autocomplete: 'off', spellcheck: 'false' });
    const partition = h('input', { type: 'number', min: 0 });
    const result = h('p', { class: 'muted', 'aria-live': 'polite' });
    const kept = /** @type {const} */ (['key', 'value']).filter((part) => draft[part].text !== null);
    const subjects = subjectFields(c, kept);
    const schemas = h('details', { hidden: true }, h('summary', null, 'Use another schema'), subjects.fields);
    subjects.loaded.then((isHidden) => {
      schemas.open = !subjects.failure.hidden || Object.values(subjects.read()).some(Boolean);
      schemas.hidden = isHidden === true;
    });
    const readKey = () => {
      const edit = key.read(subjects.read().keySubject);
      return edit?.text === '' ? { text: null } : edit;
    };
    const describeDestination = () => {
      destination.textContent = to.value.trim() || '…';
      const stays = to.value.trim() === topic && !readKey();
      partition.placeholder = stays ? `${message.partition}, as in the original` : 'Automatic (by key)';
    };
    describeDestination();
    const f = form('Produce', [
      h('p', { class: 'muted wrap' }, `A copy of offset ${offset(message.offset)} in partition ${message.partition} ` +
        `of ${topic}. Everything that you do not edit keeps its bytes.`),
      notes(draft).map((text) => h('p', { class: 'note wrap' }, text)),
      h('div', { class: 'field-pairs' }, field('Destination topic', to), field('Partition', partition)),
      key.field('Key', 'Clear it for a null key.'), value.field('Value', ''), tombstone.label,
      headers.element, schemas, result,
    ], async () => {
      result.textContent = '';
      const addsKey = draft.key.text === null && key.input.value !== '';
      const addsValue = draft.value.text === null && !tombstone.input.checked;
      if (addsKey || addsValue) await subjects.confirm();
      const typed = addsValue ? value.entered : value.read;
      showProduced(result, await c.send('POST', `${path}/resend${query(formats)}`, {
        ...position,
        fingerprint: draft.fingerprint,
        to: to.value.trim() || topic,
        toPartition: partition.value === '' ? null : Number(partition.value),
        key: readKey(),
        value: tombstone.input.checked ? { text: null } : typed(subjects.read().valueSubject),
        headers: headers.read(),
      }));
    }, button('Close', close));
    f.addEventListener('input', describeDestination);
    return f;
  }, { to: ['Topic ', destination] });
}

/** @param {Draft} draft */
function notes(draft) {
  const list = [];
  if (draft.transaction) list.push(`The original belongs to an ${draft.transaction} transaction. The copy does not.`);
  if (draft.deadLetter && draft.to) {
    list.push('This is a dead letter. The destination is its original topic, and its error headers are left out.');
  } else if (draft.deadLetter) {
    list.push('This dead letter is not a whole message of an input topic. Use a redrive, or enter a destination.');
  }
  return list;
}

/** @param {Editable} data */
function formatName({ as, schema }) {
  if (as === 'schema') return `JSON with ${schema}`;
  return as === 'base64' ? 'Base64' : as;
}

/**
 * Creates the editor for a key, a value or the value of a header.
 * @param {Editable} data @param {Props} props
 */
function editor(data, props) {
  const isIndented = data.as === 'schema' && props.rows !== 1;
  const input = dataInput({ ...props, value: isIndented ? indent(data.text ?? '') : data.text ?? '' });
  const initial = input.value;
  const isText = data.as === 'text' || data.as === 'crlf';
  const format = select([[data.as, formatName(data)], ['text', 'Text']]);
  format.ariaLabel = 'Format';
  /** @param {string} subject */
  const entered = (subject) => ({ text: input.value, as: format.value, subject });
  /** Returns the edit, or null if there is none. @param {string} subject */
  const read = (subject) => {
    const isReformatted = format.value !== data.as || subject !== '';
    return input.value !== initial || (isReformatted && data.text !== null) ? entered(subject) : null;
  };
  /** @param {string} label @param {string} hint */
  const labeled = (label, hint) => h('div', { class: 'resend-part' },
    field(label, input, data.problem ? `It cannot be edited with its schema: ${data.problem}` : hint),
    isText ? null : format);
  return { input, format: isText ? null : format, entered, read, field: labeled };
}

/**
 * Creates the editor for headers. Each row refers to its header in the original.
 * @param {Draft} draft
 */
function headerList(draft) {
  /** @type {Set<() => object | null>} */
  const readers = new Set();
  const rows = h('div', { class: 'header-rows' });
  /** @param {Header} header @param {number | null} source */
  const add = (header, source) => {
    const name = h('input', { class: 'mono', value: header.name, placeholder: 'Name', 'aria-label': 'Header name' });
    const initial = name.value;
    const placeholder = header.value.text === null ? 'null' : null;
    const value = editor(header.value, { rows: 1, wrap: 'off', placeholder, 'aria-label': 'Header value' });
    const read = () => {
      if (source !== null) return { source, name: name.value === initial ? null : name.value, value: value.read('') };
      return name.value || value.input.value ? { name: name.value, value: value.entered('') } : null;
    };
    const row = h('div', null, name, value.input, value.format, button('×', () => {
      readers.delete(read);
      row.remove();
    }, { 'aria-label': `Remove header ${header.name}`, title: 'Remove header' }));
    readers.add(read);
    rows.append(row);
    return name;
  };
  for (const [i, header] of draft.headers.entries()) {
    if (!header.failure || !draft.to) add(header, i);
  }
  const addButton = button('Add header', () => add({ name: '', value: { text: '', as: 'text' } }, null).focus());
  const element = h('div', { class: 'field', role: 'group', 'aria-label': 'Headers' },
    h('span', null, 'Headers'), rows, h('div', null, addButton));
  return { element, read: () => [...readers].map((read) => read()).filter(Boolean) };
}
