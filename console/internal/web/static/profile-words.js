// An operator's words for the parts of a profile.
/** @import { Profile } from './flame.js' */

/** @type {Record<string, [string, string] | undefined>} The name and the meaning of each subsystem's label. */
const subsystems = {
  server: ['Connections', 'Network I/O and TLS'],
  shard: ['Partitions', 'Appends, groups and transactions'],
  seglog: ['Disk', 'Writing, syncing and deleting log segments'],
  fetcher: ['Replication', 'Copying records from the leaders'],
  uplink: ['Heartbeats', 'Requests to the active controller'],
  quorum: ['Metadata quorum', 'Replicating the metadata log'],
  controller: ['Controller', 'Elections and changes of the metadata'],
  cleaner: ['Compaction', 'Cleaning compacted topics'],
  tier: ['Tiered storage', 'Uploads to the object store, and reads from it'],
  backup: ['Backups', 'Taking and verifying backups'],
  http: ['Metrics and probes', 'The HTTP endpoint of the node'],
  profiler: ['Profiling', 'Collecting these profiles'],
  node: ['Other work', 'Background work of the node'],
};

/** @type {[RegExp, string][]} The request types, by the functions of their handlers. The first match applies. */
const requestTypes = [
  [/^produce/i, 'Produce'], [/^follower/i, 'Follower Fetch'], [/^(offsetFetch|fetchOffsets)/, 'OffsetFetch'],
  [/^fetch/i, 'Fetch'], [/^health$/, 'Health check'],
  [/^(listOffsets|metadata|findCoordinator|apiVersions|deleteRecords|initProducerID|offsetForLeaderEpoch)$/, ''],
  [/^(endTxn|txnOffsetCommit|heartbeat|offsetCommit|offsetDelete|shareFetch|shareAcknowledge|pushTelemetry)$/, ''],
  [/^(join|sync|leave|list|delete|alter|incrementalAlter|describe|consumerGroup|shareGroup|streams)[A-Z]/, ''],
  [/^addPartitions$/, 'AddPartitionsToTxn'], [/^addOffsets$/, 'AddOffsetsToTxn'], [/^writeMarkers$/, 'WriteTxnMarkers'],
];

/** Returns the type of request that a function handles, or an empty string. @param {string} name */
function requestType(name) {
  const handler = /\/broker\/request\/api\.(?:\(\*Handler\)\.|\(\*)(\w+)/.exec(name)?.[1] ?? '';
  const type = requestTypes.find(([pattern]) => pattern.test(handler))?.[1];
  return type === undefined ? '' : type || handler[0].toUpperCase() + handler.slice(1);
}

/**
 * Returns a profile in which the stacks that handle a request have its type as a label.
 * @param {Profile} profile @returns {Profile}
 */
export function withRequestTypes(profile) {
  const types = profile.functions.map(requestType), labelSets = [...profile.labelSets];
  /** @type {Map<string, number>} */
  const indexes = new Map();
  const stacks = profile.stacks.map((stack) => {
    const found = stack.f.map((i) => types[i]).filter(Boolean);
    if (!found.length) return stack;
    const request = found.find((type) => type === 'Follower Fetch' || type === 'Health check') ?? found[0];
    const l = indexes.get(request) ?? labelSets.push({ request }) - 1;
    indexes.set(request, l);
    return { ...stack, l };
  });
  return { ...profile, labelSets, stacks };
}

/**
 * Describes the most specific label of a stack. The ID is the label's name and value.
 * @param {Record<string, string>} labels
 * @returns {{id: string, name: string, kind: string, about: string}}
 */
export function shareOf({ query, connector, request, room }) {
  if (query) return { id: 'query=' + query, name: query, kind: 'query', about: 'A persistent query' };
  if (connector) return { id: 'connector=' + connector, name: connector, kind: 'connector', about: 'A connector' };
  if (request) return { id: 'request=' + request, name: request + ' requests', kind: '', about: '' };
  if (!room) return { id: '=', name: 'Go runtime', kind: '', about: 'Garbage collection and scheduling' };
  const [name, about] = (Object.hasOwn(subsystems, room) && subsystems[room]) || ['Other work', ''];
  return { id: 'room=' + room, name, kind: '', about };
}
