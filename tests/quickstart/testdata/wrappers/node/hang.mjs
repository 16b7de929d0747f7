import { test } from 'node:test';
import { startBroker, startSimulation } from 'moldau';

test('hang', async () => {
  await startBroker({ registry: true });
  await startSimulation();
  console.log('started');
  await new Promise(() => setInterval(() => {}, 60_000));
});
