// The two editors of a connector's configuration: a form that is generated from the connector's
// property definitions, and JSON text. Neither editor shows secrets.
/** @import { ConnectorConfig, PropertyDefinition, ValidatedProperty } from './types.js' */
import { converterKind, mainProperties, propertyLabel } from './connector-names.js';
import { button, errorMessage, field, h, select } from './dom.js';

/**
 * @typedef {object} Editor
 * @property {HTMLElement} element
 * @property {() => ConnectorConfig} read Returns the configuration, or throws an error.
 * @property {(errors: Map<string, string>) => string[]} mark Shows errors at their fields, and returns the names that have no field.
 * @property {(name: string) => boolean} touched Reports whether the user has edited or left the field of a property, or the property has a value.
 * @property {(name: string) => string} label Returns what the editor calls a property.
 */

/** HIDDEN replaces a secret in text. */
export const HIDDEN = '(hidden)';

/** WORKER_GROUPS lists the groups that the worker defines. They follow the connector's own groups. */
const WORKER_GROUPS = ['Common', 'Transforms', 'Predicates', 'Error Handling', 'Topic Creation', 'Exactly Once Support', 'Plugin Process'];

/** CONVERTERS lists the properties that are always visible, because their defaults do not suit most topics. */
const CONVERTERS = ['key.converter', 'value.converter'];

/** CONVERTER_OPTIONS lists the properties of converters that the form shows for the kinds that need them. */
const CONVERTER_OPTIONS = [
  { suffix: '.schemas.enable', kinds: ['', 'json'], type: 'BOOLEAN', documentation: 'Select false for plain JSON, which has no “schema” and “payload” fields.' },
  {
    suffix: '.schema.registry.url', kinds: ['avro', 'protobuf', 'jsonschema'], type: 'STRING',
    documentation: 'Leave it empty for the registry of the worker’s node. Otherwise enter http://host:8081.',
  },
];

const SECRET_WORD = '(password|passwd|passphrase|secret|token|credentials?|jaas\\.config|user\\.info|(api|access|private|secret)[-_.]?key)';
const containsSecretWord = new RegExp(SECRET_WORD, 'i'), endsWithSecretWord = new RegExp(SECRET_WORD + '$', 'i');

/**
 * Reports whether the value of a property must be hidden.
 * @param {string} name
 * @param {PropertyDefinition[]} definitions
 */
export function isSecret(name, definitions) {
  const type = definitions.find((d) => d.name === name)?.type;
  if (!type) return containsSecretWord.test(name);
  return type === 'PASSWORD' || (type !== 'BOOLEAN' && endsWithSecretWord.test(name));
}

/** @param {unknown} value @returns {value is Record<string, unknown>} */
const isObject = (value) => !!value && typeof value === 'object' && !Array.isArray(value);

/**
 * Creates the JSON editor. Its text is either a configuration or an object with a name and a config.
 * @param {ConnectorConfig} config
 * @param {PropertyDefinition[]} definitions
 * @param {(name: string) => void} onName Receives the name of a pasted connector definition.
 * @returns {Editor}
 */
export function jsonEditor(config, definitions, onName) {
  const shown = Object.fromEntries(Object.entries(config).map(([k, v]) => [k, v && isSecret(k, definitions) ? HIDDEN : v]));
  const text = h('textarea', { rows: 14, class: 'mono', required: true, spellcheck: 'false', value: JSON.stringify(shown, null, 2) });
  const read = () => {
    /** @type {unknown} */
    let parsed;
    try {
      parsed = JSON.parse(text.value.trim());
    } catch (err) {
      throw new Error('The configuration is not valid JSON: ' + errorMessage(err), { cause: err });
    }
    if (isObject(parsed) && isObject(parsed.config)) {
      if (typeof parsed.name === 'string') onName(parsed.name);
      parsed = parsed.config;
    }
    if (!isObject(parsed)) throw new Error('The configuration must be a JSON object.');
    return Object.fromEntries(Object.entries(parsed).filter(([, v]) => v !== null).map(([k, v]) => {
      if (v !== HIDDEN) return [k, typeof v === 'string' ? v : JSON.stringify(v)];
      if (!Object.hasOwn(config, k)) throw new Error(`Replace ${HIDDEN} with the value of ${k}.`);
      return [k, config[k]];
    }));
  };
  const hint = `Kafka Connect configuration in JSON, or a connector definition with “name” and “config”. ${HIDDEN} keeps the value of a secret.`;
  const initial = text.value;
  const touched = (/** @type {string} */ name) => text.value !== initial || Object.hasOwn(config, name);
  return { element: field('Configuration', text, hint), read, touched, label: (name) => name, mark: (errors) => [...errors.keys()] };
}

/**
 * Creates the input element that suits a property.
 * @param {ValidatedProperty} property
 * @param {string} value
 * @param {(value: string) => void} set
 * @param {[string, string][]} converters The values and the labels of the worker's converters.
 */
function control({ definition, value: { recommended_values } }, value, set, converters) {
  const secret = isSecret(definition.name, [definition]), fallback = definition.default_value;
  const choices = definition.type === 'BOOLEAN' ? ['true', 'false'] : recommended_values ?? [];
  /** @type {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} */
  let e;
  if (converters.length && /^(key|value|header)\.converter$/.test(definition.name)) {
    const same = converters.find(([v]) => v === value) ?? converters.find(([v]) => converterKind(v) === converterKind(value)); // A converter has several names.
    e = select([['', 'The worker’s default'], ...converters.map((c) => (c === same ? /** @type {[string, string]} */ ([value, c[1]]) : c))]);
    if (value && !same) e.append(h('option', { value }, value));
  } else if (choices.length && !secret) {
    const all = !value || choices.includes(value) ? choices : [...choices, value];
    e = select([['', fallback ? `Default (${fallback})` : 'Not set'], ...all.map((v) => /** @type {[string, string]} */ ([v, v]))]);
  } else if (value.includes('\n') && !secret) {
    e = h('textarea', { rows: 4, class: 'mono', spellcheck: 'false' });
  } else {
    e = h('input', { type: secret ? 'password' : 'text', autocomplete: secret ? 'new-password' : 'off', spellcheck: 'false', placeholder: secret ? null : fallback });
  }
  const input = e;
  input.value = value;
  input.addEventListener('input', () => set(input.value));
  if (input instanceof HTMLInputElement) {
    input.addEventListener('paste', (event) => { // An input removes line breaks, which a private key needs.
      const pasted = event.clipboardData?.getData('text') ?? '';
      if (!pasted.trim().includes('\n')) return;
      event.preventDefault();
      input.value = pasted;
      set(pasted);
      input.dispatchEvent(new Event('change', { bubbles: true }));
    });
  }
  return input;
}

/**
 * Returns the definition of a property that the connector does not list, such as that of a transform.
 * @param {string} name
 * @returns {ValidatedProperty}
 */
const unlisted = (name) => ({ definition: { name, type: '', documentation: '', required: false, default_value: null }, value: { errors: [] } });

/**
 * Shows a field that is hidden or in a collapsed group.
 * @param {HTMLElement} input
 */
function reveal(input) {
  input.closest('details')?.setAttribute('open', '');
  input.closest('label')?.removeAttribute('hidden');
}

/**
 * Returns the section that shows a property without folding it, or '' for a property that most users leave unset.
 * @param {PropertyDefinition} definition
 * @param {boolean} needed
 */
function sectionOf({ name, required, importance }, needed) {
  const listed = Object.entries(mainProperties).find(([, labels]) => labels.has(name));
  return listed?.[0] ?? (required || needed || importance === 'HIGH' ? 'Properties' : '');
}

/**
 * Creates the form. The connection, the data to copy, the converters, and the required and configured
 * properties come first. The others are in collapsed groups. An empty field removes its property.
 * @param {ConnectorConfig} config
 * @param {ValidatedProperty[]} properties
 * @param {[string, string][]} converters
 * @returns {Editor}
 */
export function formEditor(config, properties, converters) {
  const values = new Map(Object.entries(config)), visited = new Set(values.keys());
  /** @type {Map<string, {input: HTMLElement, error: HTMLElement, label: string}>} */
  const fields = new Map();
  const row = (/** @type {ValidatedProperty} */ property) => {
    const { name, required, documentation } = property.definition, label = propertyLabel(property.definition);
    const input = control(property, values.get(name) ?? '', (value) => (value ? values.set(name, value) : values.delete(name)), converters);
    const error = h('small', { class: 'error', hidden: true });
    for (const type of ['input', 'change']) input.addEventListener(type, () => visited.add(name));
    input.addEventListener('blur', (event) => { // An error that appears during a click would move the clicked button.
      const next = /** @type {FocusEvent} */ (event).relatedTarget;
      if (!visited.has(name) && next instanceof Element && next.matches('input, select, textarea')) input.dispatchEvent(new Event('input', { bubbles: true }));
    });
    input.dataset.property = name;
    input.ariaLabel = `${label} (${name})`;
    input.ariaRequired = String(required);
    fields.set(name, { input, error, label });
    return h('label', { class: 'field' }, h('span', null, label, required ? h('small', null, ' required') : null), input, error,
      h('small', null, h('code', null, name), documentation ? ' · ' + documentation : ''));
  };
  const converter = (/** @type {string} */ name) => {
    const choice = row(properties.find((p) => p.definition.name === name) ?? unlisted(name));
    const options = CONVERTER_OPTIONS.map(({ suffix, kinds, type, documentation }) => {
      const { definition, value } = unlisted(name + suffix), option = row({ definition: { ...definition, type, documentation }, value });
      const update = () => (option.hidden = !kinds.includes(converterKind(values.get(name) ?? '')) && !values.has(name + suffix));
      choice.addEventListener('input', update);
      update();
      return option;
    });
    return h('div', { class: 'converter' }, choice, options);
  };

  const own = (/** @type {string} */ name) => name !== 'name' && name !== 'connector.class';
  const formats = CONVERTERS.map(converter), additional = h('div', { class: 'fields' });
  /** @type {Map<string, HTMLElement[]>} */
  const main = new Map([...Object.keys(mainProperties), 'Properties'].map((title) => [title, []]));
  /** @type {Map<string, HTMLElement[]>} */
  const groups = new Map();
  const password = properties.find((p) => p.definition.type === 'PASSWORD'); // It is optional, but usually needed.
  const order = Object.values(mainProperties).flatMap((labels) => [...labels.keys()]).reverse();
  for (const property of properties.toSorted((a, b) => order.indexOf(b.definition.name) - order.indexOf(a.definition.name))) {
    const { name, group } = property.definition, title = group ?? 'Connector';
    if (!own(name) || fields.has(name)) continue;
    const section = main.get(sectionOf(property.definition, property === password || values.has(name)));
    if (section) section.push(row(property));
    else groups.set(title, [...groups.get(title) ?? [], row(property)]);
  }
  main.set('Record format', formats);
  additional.append(...[...values.keys()].filter((name) => own(name) && !fields.has(name)).map((name) => row(unlisted(name))));

  const newName = h('input', { 'aria-label': 'Property name', placeholder: 'Another property, such as transforms.mask.type', autocomplete: 'off', spellcheck: 'false' });
  const add = () => {
    const name = newName.value.trim();
    if (!name || !own(name)) return;
    if (!fields.has(name)) additional.append(row(unlisted(name)));
    const input = fields.get(name)?.input;
    if (input) reveal(input);
    input?.focus();
    newName.value = '';
  };
  newName.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter') return;
    event.preventDefault(); // Enter would submit the form.
    add();
  });

  /** @type {Editor['mark']} */
  const mark = (errors) => {
    for (const [name, { input, error }] of fields) {
      const text = errors.get(name) ?? '';
      if (text && !error.textContent) reveal(input);
      error.textContent = text;
      error.hidden = !text;
      input.ariaInvalid = String(!!text);
    }
    return [...errors.keys()].filter((name) => !fields.has(name));
  };
  const sections = [...groups].sort(([a], [b]) => Number(WORKER_GROUPS.includes(a)) - Number(WORKER_GROUPS.includes(b))).map(([title, rows]) => h('details', null, h('summary', null, `${title} (${rows.length})`), h('div', { class: 'fields' }, rows)));
  const element = h('div', { class: 'connector-form' },
    [...main].map(([title, rows]) => rows.length > 0 && [h('h2', null, title), h('div', { class: 'fields' }, rows)]),
    h('h2', null, 'Advanced properties'), sections, additional, h('div', { class: 'add' }, newName, button('Add property', add)));
  return {
    element, mark, read: () => Object.fromEntries(values),
    touched: (name) => visited.has(name) || !fields.has(name), label: (name) => fields.get(name)?.label ?? name,
  };
}
