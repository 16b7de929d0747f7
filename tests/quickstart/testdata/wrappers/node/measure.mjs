// Times one write and one read through a group, with a new broker and with a running one.
import { Kafka } from 'kafkajs';
import { startBroker } from 'moldau';

/**
 * Returns the time at which the record has arrived.
 * @param {import('moldau').Broker} broker
 * @param {string} topic
 */
async function roundTrip({ brokers }, topic) {
  const kafka = new Kafka({ brokers, logLevel: 0 });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: 'tea' }] });
  await producer.disconnect();
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  const received = Promise.withResolvers();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async () => received.resolve(performance.now()) });
  const at = await received.promise;
  await consumer.disconnect();
  return at;
}

const names = Array.from({ length: 11 }, (_, i) => `t${i}`);
const times = { start: [], 'start and client': [], 'client alone': [] };
await using running = await startBroker({ topics: Object.fromEntries(names.map((name) => [name, 3])) });
for (const name of names) {
  let began = performance.now();
  const broker = await startBroker({ topics: { [name]: 3 } });
  times.start.push(performance.now() - began);
  times['start and client'].push(await roundTrip(broker, name) - began);
  await broker.close();
  began = performance.now();
  times['client alone'].push(await roundTrip(running, name) - began);
}
for (const [what, ms] of Object.entries(times)) console.log(`${what}: ${ms.sort((a, b) => a - b)[5].toFixed()} ms`);
