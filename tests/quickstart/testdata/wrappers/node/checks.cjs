// Tests of the installed packages.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { test } = require('node:test');
const { Kafka } = require('kafkajs');
const { startBroker, startSimulation } = require('moldau');

/** @param {import('moldau').Broker} broker */
async function topics({ brokers }) {
  const admin = new Kafka({ brokers, connectionTimeout: 60_000 }).admin();
  const names = await admin.listTopics();
  await admin.disconnect();
  return names.filter((name) => !name.startsWith('_'));
}

test('fifty brokers', async () => {
  const names = Array.from({ length: 50 }, (_, i) => `t${i}`);
  const brokers = await Promise.all(names.map((name) => startBroker({ topics: { [name]: 1 } })));
  assert.deepEqual(await Promise.all(brokers.map(topics)), names.map((name) => [name]));
  await Promise.all(brokers.map((broker) => broker.close()));
});

test('nodes and a registry', async () => {
  await using broker = await startBroker({ nodes: 3, registry: true });
  assert.equal(broker.brokers.length, 3);
  assert.deepEqual(await (await fetch(`${broker.registryUrl}/subjects`)).json(), []);
});

test('a failed start names the cause', async () => {
  await assert.rejects(startBroker({ properties: { 'no.such': 1 } }), /unknown broker property no.such/);
  await assert.rejects(startBroker({ topic: 'orders' }), /unknown option topic/);
  await assert.rejects(startBroker({ topics: ['orders'] }), /topics must be an object/);
});

test('an unsupported platform', () => {
  const script = 'Object.defineProperty(process, "platform", { value: "win32" }); require("moldau").startBroker()';
  assert.throws(() => execFileSync(process.execPath, ['-e', script], { stdio: 'pipe' }), /no binary for win32-x64/);
});

test('a broker that is not closed lets the process exit', () => {
  const script = 'require("moldau").startBroker().then(() => console.log("ready"))';
  assert.equal(String(execFileSync(process.execPath, ['-e', script])), 'ready\n');
});

test('an incident reaches its client', async () => {
  await using simulation = await startSimulation({ topics: { orders: 1 }, settleMs: 10 });
  await simulation.inject('lost-ack', { clientId: 'shop' });
  await simulation.expect('alice', '1');
  const producer = new Kafka({ brokers: simulation.brokers, clientId: 'shop' }).producer();
  await producer.connect();
  const [{ baseOffset }] = await producer.send({ topic: 'orders', messages: [{ value: '1' }] });
  await producer.disconnect();
  for (let offset = 0; offset <= Number(baseOffset); offset++) await simulation.report('alice', '1');
  await simulation.pausePoint('shop');
  await assert.rejects(simulation.verify(), /1 duplicated \(alice\/1\)$/);
  await simulation.verify({ allow: ['duplicated', 'reordered'] });
});

test('close fails for an incident that missed its client', async () => {
  const simulation = await startSimulation();
  await simulation.inject('lost-ack', { clientId: 'shop' });
  await assert.rejects(simulation.close(), /never reached client "shop"/);
});
