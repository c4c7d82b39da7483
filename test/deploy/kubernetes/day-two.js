// What operators do to a running release. Each step checks its own effect; the scenario checks the clients.
import assert from 'node:assert/strict';
import { run } from '../compose/steps.js';
import { CERTIFICATE_DAYS } from './release.js';

const DAY_MS = 86_400_000;

export async function upgrade({ release, nextImage }) {
  const before = await release.containerIds();
  // Helm prints such a number with an exponent unless the chart prevents it.
  const config = { ...release.values.config, 'log.retention.bytes': 10_000_000_000 };
  // The hook must cope with restarting pods.
  await release.upgrade({ image: nextImage, config }, { wait: false });
  assert.deepEqual(
    (await release.containerIds()).filter((id) => before.includes(id)),
    [],
  );
}

async function expectRejection(release, changes, reason) {
  await assert.rejects(release.upgrade(changes), /pre-upgrade hooks failed/);
  assert.match(await release.kubectl('logs job/tidemark-prepare'), reason);
}

export async function rejectMistakes({ release }) {
  const before = await release.containerIds();
  await expectRejection(release, { config: { 'log.retention.hour': 1 } }, /unknown broker setting/);
  await expectRejection(release, { controllers: { replicas: 1 } }, /cannot change controllers\.replicas/);
  await expectRejection(
    release,
    { tls: {}, auth: {}, external: {}, console: {}, definitions: {} },
    /cannot change the use of TLS/,
  );
  // Without the check, the setting would restart the pods before the definitions are refused.
  const definitions = { topics: [{ name: 'load-inside', replicas: 2 }] };
  await expectRejection(release, { definitions, config: { 'num.partitions': 2 } }, /has 3 replicas, not 2/);
  await assert.rejects(release.upgrade({ storage: { size: '1Ti' } }), /cannot change the storage/);
  assert.deepEqual(await release.containerIds(), before);
}

export async function drainNodes({ release, defer }) {
  for (const name of ['tidemark-1', 'tidemark-2', 'tidemark-3']) {
    const pods = await release.pods();
    const node = pods.find(({ metadata }) => metadata.name === name).spec.nodeName;
    const other = pods.find(({ metadata }) => metadata.name !== name).metadata.name;
    defer(() => run(['kubectl', 'uncordon', node]));
    // Leaves the load and the pods of other applications alone.
    await release.kubectl(`drain ${node} --delete-emptydir-data --pod-selector test=${release.namespace}`);
    const eviction = JSON.stringify({ apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: other } });
    const path = `/api/v1/namespaces/${release.namespace}/pods/${other}/eviction?dryRun=All`;
    await assert.rejects(release.kubectl(`create --raw ${path} -f -`, eviction), /disruption budget/);
    await release.kubectl(`uncordon ${node}`);
    await release.settled();
  }
}

/** Each command starts a process, and the controller can take minutes. */
const COMMAND_INTERVAL_MS = 20_000;

/** No pod may restart, and every broker must have a share of the load. */
async function scale(release, replicas) {
  const before = await release.containerIds();
  await release.upgrade({ replicas });
  assert.deepEqual((await release.containerIds()).slice(0, 3), before.slice(0, 3));
  const areFilled = async () => {
    const rows = await release.tidemark('broker list');
    // This command fails while replicas are moving.
    await release.tidemark('cluster health');
    return rows.every(({ state, leaderCount }) => state === 'up' && leaderCount > 0);
  };
  await release.until('the controller to fill all brokers', areFilled, COMMAND_INTERVAL_MS);
  const brokers = await release.tidemark('broker list');
  assert.equal(brokers.length, replicas);
  return `replicas ${brokers.map(({ replicaCount }) => replicaCount).join(', ')}`;
}

export const scaleUp = ({ release }) => scale(release, 5);

export async function scaleDown({ release }) {
  if (release.values.replicas !== 5) await scale(release, 5);
  await release.tidemark('topic create wide -r 4');
  await expectRejection(release, { replicas: 3 }, /wide:\d+ has 4 replicas/);
  await release.tidemark('topic delete wide -y');
  return scale(release, 3);
}

/** Returns to five brokers, on the volumes that they had before, and then to three. */
export async function rollBack({ release }) {
  await scale(release, 5);
  await release.helm('rollback tidemark --wait');
  assert.equal((await release.tidemark('broker list')).length, 3);
  await release.upgrade({ replicas: 3 });
}

export async function loseVolumes({ release }) {
  const directories = async () =>
    (await release.tidemark('quorum status')).voters.map(({ directoryId }) => directoryId);
  const before = await directories();
  for (const pod of ['tidemark-1', 'tidemark-2']) {
    await release.kubectl(`delete pvc data-${pod} --wait=false`);
    await release.kubectl(`delete pod ${pod} --now`);
    await release.settled();
  }
  assert.deepEqual(
    (await directories()).map((id) => before.includes(id)),
    [false, false, true],
  );
}

export async function renewCertificate({ release, authority, hostIps }) {
  const before = await release.containerIds();
  const formerExpiryMs = Date.now() + CERTIFICATE_DAYS * DAY_MS;
  await release.storeCertificate(authority, hostIps, CERTIFICATE_DAYS + 1);
  for (const { metadata } of await release.pods()) {
    await release.until('the new expiry on all listeners', async () => {
      const page = await release.page(metadata.name, 9292, '/metrics');
      const samples = [...page.matchAll(/^tidemark_certificate_expiry_timestamp_seconds\S+ (\d+)/gm)];
      return samples.length > 0 && samples.every(([, time]) => time * 1_000 > formerExpiryMs);
    });
  }
  assert.deepEqual(await release.containerIds(), before);
}

export async function reinstall({ release }) {
  await release.uninstall();
  await release.upgrade();
}
