// The driver of KafkaJS. The package comment in ../doc.go describes the commands.
'use strict';

const readline = require('node:readline');
const zlib = require('node:zlib');
const { CompressionCodecs, CompressionTypes, Kafka, logLevel } = require('kafkajs');

/** @import { Consumer, EachMessagePayload, Message, Producer, Transaction } from 'kafkajs' */

const fetchWaitMs = 100;
const commitIntervalMs = 200;
const heartbeatIntervalMs = 500;
const sessionTimeoutMs = 6000;
// The default of one second is too short for a busy host.
const connectionTimeoutMs = 30000;
const retryBackoffMs = 250;
const producerRetries = 400;

/**
 * Loads a library that decompresses and has no types.
 * @param {string} name
 * @returns {{decompress: (data: Buffer) => Promise<Buffer>}} a codec for consumers
 */
function decompressor(name) {
  /** @type {{decompress: (data: Uint8Array) => Uint8Array}} */
  const library = require(name);
  return { decompress: async (data) => Buffer.from(library.decompress(data)) };
}

// KafkaJS includes only gzip.
const snappyPackage = 'kafkajs-snappy';
CompressionCodecs[CompressionTypes.Snappy] = require(snappyPackage);
CompressionCodecs[CompressionTypes.LZ4] = () => decompressor('lz4js');
CompressionCodecs[CompressionTypes.ZSTD] = () => decompressor('fzstd');

/**
 * @param {string} brokers
 * @param {string} clientId
 * @returns {Kafka} a client that logs to the standard error
 */
function connect(brokers, clientId) {
  return new Kafka({
    brokers: brokers.split(','),
    clientId,
    connectionTimeout: connectionTimeoutMs,
    logLevel: logLevel.WARN,
    logCreator: () => ({ log }) => console.error(log.message, log.error ?? ''),
  });
}

/**
 * @param {string} kind
 * @param {unknown} error
 */
function printError(kind, error) {
  console.log(kind, String(error).replaceAll('\n', ' '));
}

/** @param {EachMessagePayload} payload */
async function printRecord({ message }) {
  const checksum = message.value === null ? 'null' : zlib.crc32(message.value);
  const headers = Object.entries(message.headers ?? {}).map(([name, value]) => `${name}=${value};`);
  console.log(`record ${message.offset} ${message.timestamp} ${message.key?.toString('hex')} ${checksum} [${headers.join('')}]`);
}

/**
 * @param {Consumer} consumer
 * @param {string} topic
 */
async function subscribe(consumer, topic) {
  consumer.on(consumer.events.CRASH, ({ payload }) => {
    if (!payload.restart) {
      printError('error', payload.error);
    }
  });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
}

/**
 * @param {Kafka} kafka
 * @param {string} topic
 * @param {number} timestamp
 * @returns {Promise<string>} the offset
 */
async function offsetAt(kafka, topic, timestamp) {
  const admin = kafka.admin();
  await admin.connect();
  const offsets = await admin.fetchTopicOffsetsByTimestamp(topic, timestamp);
  await admin.disconnect();
  return offsets[0].offset;
}

/**
 * Starts a consumer in its own group, because KafkaJS cannot consume without one.
 * @param {string[]} words the arguments of the command
 * @returns {Promise<Consumer>}
 */
async function read([brokers, topic, clientId, isolation, fetchBytes, origin, position]) {
  const kafka = connect(brokers, clientId);
  const offset = origin === 'time' ? await offsetAt(kafka, topic, Number(position)) : position;
  const consumer = kafka.consumer({
    groupId: clientId,
    readUncommitted: isolation === 'read_uncommitted',
    maxBytesPerPartition: Number(fetchBytes),
    maxWaitTimeInMs: fetchWaitMs,
  });
  await subscribe(consumer, topic);
  if (origin !== 'start') {
    // The consumer forgets an earlier seek if its first attempt to join fails.
    consumer.on(consumer.events.GROUP_JOIN, () => consumer.seek({ topic, partition: 0, offset }));
  }
  await consumer.run({ autoCommit: false, eachMessage: printRecord });
  return consumer;
}

/**
 * @param {string[]} words the arguments of the command
 * @returns {Promise<Consumer>}
 */
async function join([brokers, topic]) {
  const consumer = connect(brokers, topic).consumer({
    groupId: topic,
    maxWaitTimeInMs: fetchWaitMs,
    heartbeatInterval: heartbeatIntervalMs,
    sessionTimeout: sessionTimeoutMs,
  });
  await subscribe(consumer, topic);
  await consumer.run({ autoCommitInterval: commitIntervalMs, eachMessage: printRecord });
  return consumer;
}

/** @type {Producer | undefined} */
let producer;

/** @param {string[]} words the arguments of the command */
async function produce([brokers, topic, partition, key]) {
  try {
    if (producer === undefined) {
      producer = connect(brokers, topic).producer();
      await producer.connect();
    }
    await producer.send({ topic, messages: [{ partition: Number(partition), key, value: key }] });
    console.log('acked');
  } catch (error) {
    printError('rejected', error);
  }
}

/** A producer that runs its commands in order. */
class NamedProducer {
  /** @type {Producer | undefined} */
  client;
  /** @type {Transaction | undefined} */
  transaction;
  previous = Promise.resolve();

  /** @param {string} name */
  constructor(name) {
    this.name = name;
  }

  /** @param {string[]} words the command and its arguments */
  dispatch([verb, ...words]) {
    this.previous = this.previous.then(async () => {
      if (verb === 'send') {
        // The next command does not wait for the result.
        this.report(words.map((word) => word.split(':')[2]), this.send(words));
      } else if (verb === 'close') {
        await this.client?.disconnect();
      } else {
        await this.report([verb], this.run(verb, words));
      }
    });
  }

  /**
   * @param {string} verb
   * @param {string[]} words the arguments of the command
   */
  async run(verb, [brokers, , transactionalId]) {
    switch (verb) {
      case 'open': {
        const retry = { retries: producerRetries, initialRetryTime: retryBackoffMs, maxRetryTime: retryBackoffMs };
        this.client = connect(brokers, this.name).producer({ idempotent: true, transactionalId, retry });
        await this.client.connect();
        break;
      }
      case 'begin':
        this.transaction = await this.client?.transaction();
        break;
      case 'commit':
        await this.transaction?.commit();
        break;
      case 'abort':
        await this.transaction?.abort();
        break;
      default:
        throw new Error(`unknown command: ${verb}`);
    }
  }

  /** @param {string[]} records */
  async send(records) {
    /** @type {Map<string, Message[]>} */
    const byTopic = new Map();
    for (const record of records) {
      const [topic, partition, key] = record.split(':');
      byTopic.set(topic, [...(byTopic.get(topic) ?? []), { partition: Number(partition), key, value: key }]);
    }
    const topicMessages = [...byTopic].map(([topic, messages]) => ({ topic, messages }));
    await (this.transaction ?? this.client)?.sendBatch({ topicMessages });
  }

  /**
   * @param {string[]} subjects the keys or the command
   * @param {Promise<void>} result
   */
  async report(subjects, result) {
    try {
      await result;
      subjects.forEach((what) => console.log(this.name, 'ok', what));
    } catch (error) {
      subjects.forEach((what) => printError(`${this.name} failed ${what}`, error));
    }
  }
}

async function serve() {
  /** @type {Map<string, NamedProducer>} */
  const named = new Map();
  /** @type {Consumer | undefined} */
  let consumer;
  console.log('ready');
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [verb, ...words] = line.split(' ');
    switch (verb) {
      case 'read':
        consumer = await read(words);
        break;
      case 'join':
        consumer = await join(words);
        break;
      case 'produce':
        await produce(words);
        break;
      case 'producer': {
        const [name, ...command] = words;
        const target = named.get(name) ?? new NamedProducer(name);
        named.set(name, target);
        target.dispatch(command);
        break;
      }
      case 'stop':
        await consumer?.disconnect();
        console.log('stopped');
        break;
      default:
        throw new Error(`unknown command: ${line}`);
    }
  }
  process.exit();
}

serve();
