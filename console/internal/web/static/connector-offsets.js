// The offsets of a connector, and the dialogs that change them.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { ConnectorConfig, ConnectorOffset, ConnectorStatus, Topic } from './types.js' */
import { ApiError, isUnconfirmed } from './api.js';
import { Basis } from './conflict.js';
import { button, confirmByName, dialog, errorMessage, field, form, h, select } from './dom.js';
import { link, navigate, poll, table } from './page.js';

const rowsMax = 200;

/** @param {string} name */
export const connectorPath = (name) => `/connect/connectors/${encodeURIComponent(name)}`;

/**
 * Describes a connector's partition or offset.
 * @param {Record<string, unknown> | null} fields
 */
const describe = (fields) => Object.entries(fields ?? {})
  .map(([k, v]) => `${k.replace(/^kafka_/, '')} ${typeof v === 'object' ? JSON.stringify(v) : String(v)}`).join(', ');

/** @param {ConnectorOffset[]} offsets */
export const offsetTable = (offsets) => table(['Partition', 'Offset'], offsets.slice(0, rowsMax).map((o) => (
  [o.partition, o.offset].map((fields) => h('code', { class: 'wrap' }, describe(fields) || 'none'))
)), { label: 'Offsets' });

/** @param {ConnectorOffset[]} offsets */
const stateOf = (offsets) => Object.fromEntries(offsets.map((o) => [describe(o.partition), describe(o.offset)]));

/** @param {Context} c @param {string} name */
async function loadOffsets(c, name) {
  /** @type {{offsets?: ConnectorOffset[]}} */
  const { offsets = [] } = await c.get(connectorPath(name) + '/offsets');
  return offsets;
}

/** @param {Context} c @param {string} name @param {Basis} basis @param {string} method @param {object} [body] */
async function change(c, name, basis, method, body) {
  const path = connectorPath(name) + '/offsets';
  if (!isUnconfirmed(path)) basis.check('the offsets', stateOf(await loadOffsets(c, name)));
  await c.send(method, path, body);
}

/** @param {Context} c @param {string} name @param {ConnectorOffset[]} offsets */
function resetOffsets(c, name, offsets) {
  const basis = new Basis(stateOf(offsets));
  confirmByName({
    name, title: `Reset the offsets of ${name}?`, label: 'Reset offsets',
    text: 'When the connector resumes, it will start from the beginning and copy all data again.',
  }, () => change(c, name, basis, 'DELETE'));
}

/**
 * Creates the offsets on a connector's page. They load separately, because their coordinator can be down.
 * @param {Context} c @param {string} name
 */
export function offsetSection(c, name) {
  /** @returns {Promise<[ConnectorOffset[], ConnectorStatus, ConnectorConfig]>} */
  const load = () => Promise.all([
    loadOffsets(c, name), c.get(connectorPath(name) + '/status'), c.get(connectorPath(name) + '/config'),
  ]);
  /** @param {unknown} err */
  const unknown = (err) => h('p', { class: 'note unknown wrap' }, 'The offsets are unknown: ', errorMessage(err));
  return poll(c, load, ([offsets, status, config]) => h('div', { class: 'stack' },
    offsets.length ? offsetTable(offsets) : h('p', { class: 'muted' }, 'No committed offsets.'),
    c.readOnly ? null : h('div', { class: 'tools' }, status.connector.state === 'STOPPED' ? [
      status.type === 'sink' && button('Set offset', () => setSinkOffset(c, name, offsets, config)),
      offsets.length > 0 && button('Reset offsets', () => resetOffsets(c, name, offsets)),
    ] : h('small', null, 'Stop the connector to change its offsets.')),
  ), undefined, unknown).box;
}

/**
 * Reports whether a topic can match a worker's pattern. The strict syntax rejects what only the worker understands.
 * @param {string} topic @param {string} pattern
 */
function mayMatch(topic, pattern) {
  try {
    return pattern.includes('&&') || new RegExp(`^(?:${pattern})$`, 'u').test(topic);
  } catch {
    return true;
  }
}

/**
 * Throws an error for a position that a sink cannot reach. Workers accept any offset of any existing partition.
 * @param {Context} c @param {ConnectorConfig} config
 * @param {string} topic @param {number} partition @param {number} offset
 */
async function checkPosition(c, config, topic, partition, offset) {
  const topics = config.topics?.trim(), pattern = config['topics.regex']?.trim();
  if (topics && !topics.split(',').some((own) => own.trim() === topic)) {
    throw new Error(`This connector does not read the topic ${topic}. Enter one of its topics: ${topics}.`);
  }
  if (pattern && !mayMatch(topic, pattern)) {
    throw new Error(`This connector does not read the topic ${topic}. Enter a topic that matches ${pattern}.`);
  }
  /** @type {Topic | null} */
  let found = null;
  try {
    found = await c.get('/topics/' + encodeURIComponent(topic));
  } catch (err) { // A user may manage a connector without access to its topics.
    if (!(err instanceof ApiError && [403, 404].includes(err.status))) throw err;
  }
  if (!found) return;
  const end = found.partitions.find((p) => p.partition === partition)?.end;
  if (end === undefined) {
    throw new Error(`${topic} has no partition ${partition}. Enter one from 0 to ${found.partitions.length - 1}.`);
  }
  if (end >= 0 && offset > end) throw new Error(`The partition ends at offset ${end}. Enter at most that offset.`);
}

/**
 * Opens the dialog that sets one offset of a sink, which need not have committed any.
 * @param {Context} c @param {string} name @param {ConnectorOffset[]} offsets @param {ConnectorConfig} config
 */
function setSinkOffset(c, name, offsets, config) {
  const basis = new Basis(stateOf(offsets)), topics = config.topics ?? '';
  dialog('Set offset', (close) => {
    const topic = h('input', { required: true, value: topics.includes(',') ? '' : topics.trim() });
    const [partition, offset] = [0, 1].map(() => h('input', { type: 'number', min: 0, required: true }));
    return form('Set offset', [
      field('Topic', topic), field('Partition', partition),
      field('Next offset', offset, 'To skip a record that fails, enter its offset plus 1.'),
    ], async () => {
      await checkPosition(c, config, topic.value.trim(), Number(partition.value), Number(offset.value));
      await change(c, name, basis, 'PATCH', { offsets: [{
        partition: { kafka_topic: topic.value.trim(), kafka_partition: Number(partition.value) },
        offset: { kafka_offset: Number(offset.value) },
      }] }).catch((/** @type {unknown} */ err) => {
        if (!errorMessage(err).includes('UNKNOWN_TOPIC_OR_PARTITION')) throw err;
        throw new Error(`The topic ${topic.value.trim()} does not exist, or has no partition ${partition.value}. `
          + 'Correct the input, or create the topic first.');
      });
      close();
    }, button('Cancel', close));
  });
}

/**
 * Reports whether the user may resume a connector. An unknown permission counts as granted.
 * @param {Context} c @param {string} name
 */
export async function mayResume(c, name) {
  /** @type {{denied: string[]}} */
  const { denied } = await c.get('/permissions?connector=' + encodeURIComponent(name));
  return ['connectors', 'all-connectors', 'connector'].some((resource) => !denied.includes(resource + ':alter'));
}

/**
 * Starts a connector that was created as stopped. Connect keeps the offsets of a deleted connector, and a new
 * connector with its name would skip the data before them. The user therefore decides about any offsets.
 * @param {Context} c @param {string} name
 */
export async function startNewConnector(c, name) {
  const path = connectorPath(name), show = () => navigate(link(c, 'connectors', name));
  const start = () => c.send('PUT', path + '/resume').then(show);
  /** @type {Child} */
  let found;
  try {
    const offsets = await loadOffsets(c, name);
    found = offsets.length > 0 && [h('p', null, 'An earlier connector with this name has left offsets.'),
      h('div', { class: 'plan' }, offsetTable(offsets))];
  } catch (err) {
    found = h('p', null, 'An earlier connector may have left offsets, which cannot be read: ', errorMessage(err));
  }
  if (!found) return start();
  dialog('Where should the connector start?', () => {
    const from = select([
      ['', 'Select…'], ['beginning', 'At the beginning: delete the offsets, and copy all data'],
      ['offsets', 'At these offsets: skip the earlier data'],
    ]);
    from.required = true;
    return form('Start', [found, field('Start', from)], async () => {
      if (from.value === 'beginning' && !isUnconfirmed(path + '/resume')) await c.send('DELETE', path + '/offsets');
      await start();
    }, button('Leave it stopped', show));
  }, { to: ['Connector ', h('b', null, name)] });
}
