// The steps of the page that add a bucket to a running cluster, and restore a lost cluster on new hosts.
import assert from 'node:assert/strict';
import { Producer } from '@tidemark/client';
import { readAll, requireKept } from '../compose/load.js';
import { probe } from './anonymous-probes.js';

const PARTITIONS = 3;
const PROBE_MS = 60_000;

/** Uses a cluster of its own, whose backups stay in the bucket and must not disturb the later restore. */
export async function addBucketLater(hosts, runStep) {
  await runStep('start a cluster without a bucket', async (signal) => {
    await hosts.follow('Start the cluster', { signal, omit: / --bucket .*/ });
    assert.match(await hosts.awaitHealth(signal), /BACKUP +none, because/);
  });
  await runStep('add a bucket with one command', async (signal) => {
    const printed = await hosts.follow('Add a bucket to a running cluster', { signal, hasKeys: true });
    assert.match(printed, /Created backup/);
    assert.match(await hosts.awaitHealth(signal), /BACKUP .* ago/);
    assert.ok(!JSON.stringify(await hosts.inspect(hosts.addresses[0])).includes(hosts.store.secretAccessKey));
    await hosts.loseAll();
  });
}

/** The operator has only the bucket, the image, and the copy of the folder from the cluster's first day. */
export async function restoreOnNewHosts(hosts, runStep, application) {
  const { acknowledged, config } = application;
  const addresses = hosts.addresses.slice(-3);
  const brokers = addresses.map((address) => `${address}:9290`);
  const audit = async () => requireKept(acknowledged, await readAll(brokers, 'orders', PARTITIONS, config));
  const identity = (host) => ({
    cert: hosts.read(`hosts/${host}/tls/node.crt`),
    key: hosts.read(`hosts/${host}/tls/node.key`),
    timeoutMs: PROBE_MS,
  });
  const oldNode = identity(hosts.addresses[0]);
  let oldKeys;

  await runStep('take a backup, and lose all hosts', async (signal) => {
    await application.close();
    await hosts.shell('./tidemark backup create', { signal });
    await hosts.loseAll();
    await hosts.shell(`cp -a ${hosts.savedFolder}/. .`, { signal });
    oldKeys = await hosts.store.keys();
  });
  await runStep('restore the cluster on new hosts with five commands', async (signal) => {
    await hosts.follow('Restore the cluster on new hosts', { signal });
    await audit();
    assert.ok((await probe(addresses[0], 'PEER', identity(addresses[1]))).served);
    assert.equal((await probe(addresses[0], 'PEER', oldNode)).served, undefined);
    return `the application has read ${acknowledged.size} orders with its old password`;
  });
  await runStep('keep a new order and the old backups through a restart of all nodes', async (signal) => {
    const [producer, value] = [new Producer({ brokers, config }), 'record after the restore'];
    const { partition, offset } = await producer
      .send({ topic: 'orders', value })
      .finally(() => producer.close());
    acknowledged.set(value, `${partition}:${offset}`);
    await Promise.all(
      addresses.map((address) => hosts.compose(address, 'restart --no-deps -t 0 node', { signal })),
    );
    await hosts.awaitHealth(signal);
    await audit();
    await hosts.shell('./tidemark backup create; ./tidemark backup verify', { signal });
    const keys = new Set(await hosts.store.keys());
    assert.deepEqual(
      oldKeys.filter((key) => !keys.has(key)),
      [],
    );
  });
}
