// The two editors of a connector's configuration: a form that is generated from the connector's
// property definitions, and JSON text. Neither editor shows secrets.
/** @import { ConnectorConfig, PropertyDefinition, ValidatedProperty } from './types.js' */
import { button, errorMessage, field, h, select } from './dom.js';

/**
 * @typedef {object} Editor
 * @property {HTMLElement} element
 * @property {() => ConnectorConfig} read Returns the configuration, or throws an error.
 * @property {(errors: Map<string, string>) => string[]} mark Shows errors at their fields, and returns the names that have no field.
 * @property {(name: string) => boolean} touched Reports whether the user has edited or left the field of a property, or the property has a value.
 */

/** HIDDEN replaces a secret in text. */
export const HIDDEN = '(hidden)';

/** WORKER_GROUPS lists the groups that the worker defines. They follow the connector's own groups. */
const WORKER_GROUPS = ['Common', 'Transforms', 'Predicates', 'Error Handling', 'Topic Creation', 'Exactly Once Support', 'Plugin Process'];

/** CONVERTERS lists the properties that are always visible, because their defaults do not suit most topics. */
const CONVERTERS = ['key.converter', 'value.converter'];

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
    return Object.fromEntries(Object.entries(parsed).map(([k, v]) => {
      if (v !== HIDDEN) return [k, typeof v === 'string' ? v : JSON.stringify(v)];
      if (!Object.hasOwn(config, k)) throw new Error(`Replace ${HIDDEN} with the value of ${k}.`);
      return [k, config[k]];
    }));
  };
  const hint = `Kafka Connect configuration in JSON, or a connector definition with “name” and “config”. ${HIDDEN} keeps the value of a secret.`;
  const initial = text.value;
  const touched = (/** @type {string} */ name) => text.value !== initial || Object.hasOwn(config, name);
  return { element: field('Configuration', text, hint), read, touched, mark: (errors) => [...errors.keys()] };
}

/**
 * Creates the input element that suits a property.
 * @param {ValidatedProperty} property
 * @param {string} value
 * @param {(value: string) => void} set
 */
function control({ definition, value: { recommended_values } }, value, set) {
  const secret = isSecret(definition.name, [definition]), fallback = definition.default_value;
  const choices = definition.type === 'BOOLEAN' ? ['true', 'false'] : recommended_values ?? [];
  /** @type {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} */
  let e;
  if (choices.length && !secret) {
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
 * Returns the definition of schemas.enable, which belongs to a converter and not to the connector.
 * @param {string} converter
 * @returns {ValidatedProperty}
 */
function schemasEnable(converter) {
  const { definition, value } = unlisted(converter + '.schemas.enable');
  return { definition: { ...definition, type: 'BOOLEAN', documentation: 'For the JSON converter. Select false for plain JSON, which has no “schema” and “payload” fields.' }, value };
}

/**
 * Creates the form. Required and configured properties and the converters come first, and the others
 * are in collapsed groups. An empty field removes its property.
 * @param {ConnectorConfig} config
 * @param {ValidatedProperty[]} properties
 * @returns {Editor}
 */
export function formEditor(config, properties) {
  const values = new Map(Object.entries(config)), visited = new Set(values.keys());
  /** @type {Map<string, {input: HTMLElement, error: HTMLElement}>} */
  const fields = new Map();
  const row = (/** @type {ValidatedProperty} */ property) => {
    const { name, required, documentation } = property.definition;
    const input = control(property, values.get(name) ?? '', (value) => (value ? values.set(name, value) : values.delete(name)));
    const error = h('small', { class: 'error', hidden: true });
    for (const type of ['input', 'change']) input.addEventListener(type, () => visited.add(name));
    input.addEventListener('blur', (event) => { // An error that appears during a click would move the clicked button.
      const next = /** @type {FocusEvent} */ (event).relatedTarget;
      if (!visited.has(name) && next instanceof Element && next.matches('input, select, textarea')) input.dispatchEvent(new Event('input', { bubbles: true }));
    });
    input.ariaLabel = name;
    input.ariaRequired = String(required);
    fields.set(name, { input, error });
    return h('label', { class: 'field' }, h('span', null, name, required ? h('small', null, ' required') : null), input, error, documentation ? h('small', null, documentation) : null);
  };

  const own = (/** @type {string} */ name) => name !== 'name' && name !== 'connector.class';
  const main = h('div', { class: 'fields' }), additional = h('div', { class: 'fields' });
  /** @type {Map<string, HTMLElement[]>} */
  const groups = new Map();
  const converters = h('div', { class: 'fields' }, CONVERTERS.map((name) => [row(properties.find((p) => p.definition.name === name) ?? unlisted(name)), row(schemasEnable(name))]));
  const password = properties.find((p) => p.definition.type === 'PASSWORD'); // It is optional, but usually needed.
  for (const property of properties) {
    const { name, required, group } = property.definition, title = group ?? 'Connector';
    if (!own(name) || fields.has(name)) continue;
    if (required || name === 'topics' || property === password || values.has(name)) main.append(row(property));
    else groups.set(title, [...groups.get(title) ?? [], row(property)]);
  }
  additional.append(...[...values.keys()].filter((name) => own(name) && !fields.has(name)).map((name) => row(unlisted(name))));

  const newName = h('input', { 'aria-label': 'Property name', placeholder: 'Another property, such as transforms.mask.type', autocomplete: 'off', spellcheck: 'false' });
  const add = () => {
    const name = newName.value.trim();
    if (!name || !own(name)) return;
    if (!fields.has(name)) additional.append(row(unlisted(name)));
    const input = fields.get(name)?.input;
    input?.closest('details')?.setAttribute('open', '');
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
      if (text && !error.textContent) input.closest('details')?.setAttribute('open', '');
      error.textContent = text;
      error.hidden = !text;
      input.ariaInvalid = String(!!text);
    }
    return [...errors.keys()].filter((name) => !fields.has(name));
  };
  const sections = [...groups].sort(([a], [b]) => Number(WORKER_GROUPS.includes(a)) - Number(WORKER_GROUPS.includes(b))).map(([title, rows]) => h('details', null, h('summary', null, `${title} (${rows.length})`), h('div', { class: 'fields' }, rows)));
  const element = h('div', { class: 'connector-form' }, main, converters, sections, additional, h('div', { class: 'add' }, newName, button('Add property', add)));
  return { element, read: () => Object.fromEntries(values), mark, touched: (name) => visited.has(name) || !fields.has(name) };
}
