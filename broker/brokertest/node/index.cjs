// Kafka-compatible brokers for tests. This is a CommonJS module, because Jest loads no other kind by default.
'use strict';

const { AssertionError } = require('node:assert');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { request } = require('node:http');
const { createInterface } = require('node:readline');
const { text } = require('node:stream/consumers');
const { binaryPath } = require('./binary.cjs');

/** @import { Socket } from 'node:net' */
/** @import { Broker, ClusterOptions } from './types.d.ts' */

// The maximum length of the log in an error.
const logLengthMax = 8000;

/**
 * Throws if an options object has keys that the caller did not take.
 * @param {object} rest
 */
function rejectUnknown(rest) {
  const [name] = Object.keys(rest);
  if (name !== undefined) throw new TypeError(`moldau: unknown option ${name}`);
}

/**
 * Returns the flags that both commands have.
 * @param {ClusterOptions} options
 */
function clusterFlags({ topics = {}, properties = {}, registry = false, ...rest }) {
  rejectUnknown(rest);
  if (typeof topics !== 'object' || Symbol.iterator in topics) {
    throw new TypeError('moldau: topics must be an object with numbers of partitions, such as { orders: 3 }');
  }
  return [
    '--format=json',
    '--exit-with-stdin',
    `--registry=${registry}`,
    ...Object.entries(topics).map(([name, partitions]) => `--topic=${name}:${partitions}`),
    ...Object.entries(properties).map(([name, value]) => `--set=${name}=${value}`),
  ];
}

/**
 * Starts a child process, which exits when its standard input closes and so never outlives this process.
 * @param {string[]} args
 * @returns {Promise<{ broker: Broker, http: string }>}
 */
async function start(args) {
  const child = spawn(binaryPath(), args);
  await once(child, 'spawn');
  let log = '';
  child.stderr.setEncoding('utf8').on('data', (chunk) => {
    log = (log + chunk).slice(-logLengthMax);
    process.stderr.write(chunk);
  });
  const exited = once(child, 'close');
  const handles = [child, .../** @type {Socket[]} */ (child.stdio.slice(0, 3))];

  async function stop() {
    for (const handle of handles) handle.ref();
    child.stdin.destroy();
    const [status, signal] = await exited;
    if (status !== 0) throw new Error(`moldau exited with status ${status ?? signal}:\n${log.trimEnd()}`);
  }

  const lines = createInterface({ input: child.stdout });
  const [line] = await Promise.race([once(lines, 'line'), exited.then(() => [])]);
  if (line === undefined) {
    await stop();
    throw new Error('moldau exited before it was ready');
  }
  const addresses = JSON.parse(line);
  for (const handle of handles) handle.unref(); // a test that forgets to close the broker still ends

  /** @type {Promise<void> | undefined} */
  let stopped;
  const close = () => (stopped ??= stop());
  const broker = {
    brokers: addresses.kafka.split(','),
    bootstrapServers: addresses.kafka,
    registryUrl: addresses.registry,
    close,
    [Symbol.asyncDispose]: close,
  };
  return { broker, http: addresses.http };
}

/**
 * Calls the simulation's HTTP API. Unlike fetch, the call has no timeout and uses no proxy.
 * @param {string} url
 * @param {object} [body]
 */
async function call(url, body) {
  const sent = request(url, { method: body ? 'POST' : 'GET', agent: false });
  sent.end(JSON.stringify(body));
  const [response] = await once(sent, 'response');
  const content = await text(response);
  if (response.statusCode < 400) return;
  const message = JSON.parse(content).error;
  throw response.statusCode === 409 ? new AssertionError({ message }) : new Error(`moldau: ${message}`);
}

/** @type {typeof import('./types.d.ts').startBroker} */
async function startBroker({ nodes = 1, ...options } = {}) {
  const { broker } = await start(['test-broker', `--nodes=${nodes}`, ...clusterFlags(options)]);
  return broker;
}

/** @type {typeof import('./types.d.ts').startSimulation} */
async function startSimulation({ seed = 0, settleMs = 5000, ...options } = {}) {
  const flags = [`--seed=${seed}`, `--settle=${settleMs}ms`, ...clusterFlags(options)];
  const { broker, http } = await start(['sim', 'serve', ...flags]);
  // A test that forgets to close the simulation must still fail if an incident never occurred.
  const close = () => {
    process.off('beforeExit', close);
    return broker.close();
  };
  process.on('beforeExit', close);
  return {
    ...broker,
    close,
    [Symbol.asyncDispose]: close,
    async inject(incident, { clientId, ...rest } = {}) {
      rejectUnknown(rest);
      await call(`${http}/inject`, { incident, client_id: clientId });
    },
    expect: (key, id) => call(`${http}/expect`, { key, id }),
    report: (key, id) => call(`${http}/report`, { key, id }),
    pausePoint: (clientId) => call(`${http}/pause-point`, { client_id: clientId }),
    async verify({ allow = [], timeoutMs = 30_000, ...rest } = {}) {
      rejectUnknown(rest);
      await call(`${http}/verdict?${new URLSearchParams({ allow: String(allow), timeout: `${timeoutMs}ms` })}`);
    },
  };
}

module.exports = { startBroker, startSimulation };
