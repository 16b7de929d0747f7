// Compares the converters of a sink with the newest messages of its topics. The worker validates only
// the configuration, so it accepts a sink that fails on its first message.
/** @import { Context } from './page.js' */
/** @import { ConnectorConfig, Message, Payload, SearchUpdate } from './types.js' */
import { stream } from './api.js';
import { converterKind } from './connector-names.js';
import { button, errorMessage, h, render } from './dom.js';
import { apiUrl } from './page.js';

const topicsMax = 5, messagesPerTopic = 10, timeoutMs = 10_000;

/** The kinds of data, each with the converter properties that read it. */
const kinds = {
  envelope: { name: 'JSON with a schema', fix: { '': 'json', '.schemas.enable': 'true' } },
  json: { name: 'plain JSON', fix: { '': 'json', '.schemas.enable': 'false' } },
  scalar: { name: 'text', fix: { '': 'string' } }, // Such as 12, which is also valid JSON.
  text: { name: 'text', fix: { '': 'string' } },
  binary: { name: 'binary data', fix: { '': 'bytes' } },
  registry: { name: 'serialized with a Schema Registry', fix: {} },
};

/** @param {Payload} p @returns {keyof typeof kinds | null} Null for empty or masked data. */
function kindOf(p) {
  if (!p.text || /^"?•••"?$/.test(p.text)) return null;
  if (p.schema) return p.schema.startsWith('schema ') ? 'registry' : 'binary';
  if (p.form === 'binary') return /^A[A-P]/.test(p.text) && !p.display ? 'registry' : 'binary'; // The first byte is 0.
  if (p.cut) return /^\s*\{\s*"(schema|payload)"/.test(p.text) ? 'envelope' : /^\s*[{["]/.test(p.text) ? 'json' : 'text';
  try {
    const fields = Object.keys(JSON.parse(p.text) ?? {}).sort().join();
    return p.form !== 'json' ? 'scalar' : fields === 'payload,schema' ? 'envelope' : 'json';
  } catch {
    return 'text';
  }
}

/**
 * Returns the kinds that a converter can read. The REST API does not report the worker's converter, so
 * an unset converter counts as the default, json.
 * @param {ConnectorConfig} config @param {string} property
 */
function readable(config, property) {
  const name = converterKind(config[property] ?? '') || 'json';
  if (['avro', 'protobuf', 'jsonschema'].includes(name)) return ['registry', 'binary'];
  if (name !== 'json') return Object.keys(kinds);
  const plain = config[property + '.schemas.enable']?.trim().toLowerCase() === 'false' || config[property + '.schema.content'];
  return plain ? ['envelope', 'json', 'scalar'] : ['envelope'];
}

/** @param {ConnectorConfig} config @param {string} topic @param {Message[]} messages */
function mismatches(config, topic, messages) {
  return /** @type {const} */ (['key', 'value']).flatMap((part) => {
    const property = part + '.converter', found = messages.flatMap((m) => kindOf(m[part]) ?? []);
    const unreadable = found.filter((kind) => !readable(config, property).includes(kind));
    if (!unreadable.length || (config['errors.tolerance'] === 'all' && unreadable.length < found.length)) return [];
    const { name, fix } = kinds[unreadable[0]];
    const cause = config[property] ? `${property} cannot read them with these properties` : `The default ${property} cannot read them, unless the worker overrides it`;
    return [{ text: `The topic ${topic} has ${part}s that are ${name}. ${cause}.`, fix: Object.entries(fix).map(([suffix, value]) => [property + suffix, value]) }];
  });
}

/** @param {Context} c @param {ConnectorConfig} config */
async function topicsOf(c, config) {
  const pattern = config['topics.regex'];
  if (!pattern) return (config.topics ?? '').split(/[\s,]+/).filter(Boolean);
  const prefix = pattern.includes('|') ? '' : /^[\w-]*(?![?*{])/.exec(pattern)?.[0] ?? '', matcher = new RegExp(`^(?:${pattern})$`);
  /** @type {{topics: {name: string}[]}} */
  const { topics } = await c.get('/topics?q=' + prefix);
  return topics.map((t) => t.name).filter((name) => matcher.test(name));
}

/** @param {Context} c @param {string} topic */
async function newest(c, topic) {
  /** @type {Message[]} */
  const messages = [];
  await stream(apiUrl(c, `/topics/${encodeURIComponent(topic)}/records?limit=${messagesPerTopic}`), AbortSignal.timeout(timeoutMs),
    (/** @type {SearchUpdate} */ update) => messages.push(...update.records ?? []));
  return messages;
}

/** @param {ConnectorConfig} config */
const relevant = (config) => JSON.stringify(Object.entries(config).filter(([name]) => /^(topics|(key|value)\.converter|errors\.tolerance)/.test(name)).sort());

/**
 * Creates the part of the form that reports unsuitable converters.
 * @param {Context} c
 * @param {ConnectorConfig} saved The configuration of an existing connector, which is checked only if it changes.
 * @param {(properties: ConnectorConfig) => void} apply
 */
export function converterCheck(c, saved, apply) {
  const element = h('div', { class: 'wrap', 'aria-live': 'polite' }), keep = h('input', { type: 'checkbox' });
  let checked = relevant(saved), suitable = Promise.resolve(true);
  /** @param {ConnectorConfig} config */
  const inspect = async (config) => {
    /** @type {string[]} */
    const failures = [];
    const failed = (/** @type {unknown} */ err) => {
      failures.push(errorMessage(err));
      return [];
    };
    const topics = (await topicsOf(c, config).catch(failed)).slice(0, topicsMax);
    const found = (await Promise.all(topics.map(async (topic) => mismatches(config, topic, await newest(c, topic).catch(failed))))).flat();
    if (checked !== relevant(config)) return !found.length;
    render(element, found.map(({ text, fix }) => h('p', { class: 'note' }, text, ' ', fix.length
      ? button('Set ' + fix.map((pair) => pair.join('=')).join(' and '), () => apply(Object.fromEntries(fix)), { class: 'plain' })
      : 'Select Avro, Protobuf or JSON Schema.')),
    found.length ? h('label', { class: 'check' }, keep, 'Keep these converters') : null,
    failures.map((text) => h('p', { class: 'muted' }, 'The converters were not compared with the messages: ' + text)));
    return !found.length;
  };
  return {
    element,
    /**
     * Reports whether the converters suit the messages, or the user wants to keep them.
     * @param {ConnectorConfig} config
     */
    async accepts(config) {
      if (checked !== relevant(config)) {
        checked = relevant(config);
        keep.checked = false;
        suitable = inspect(config);
      }
      return await suitable || keep.checked;
    },
  };
}
