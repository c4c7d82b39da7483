// The steps that create a release. They replace `test.release` and `test.clients`.
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readAll } from '../compose/load.js';
import { pause, REPOSITORY, run } from '../compose/steps.js';
import { KafkaClient, PARTITIONS, saslConfig, startInsideClient, startOutsideClient } from './clients.js';
import { upgrade } from './day-two.js';
import { CERTIFICATE_DAYS, Release } from './release.js';

const POD_AUTHORITY = '/etc/tidemark/tls/ca.crt';

const topics = [
  { name: 'load-inside', partitions: PARTITIONS },
  { name: 'load-outside', partitions: PARTITIONS },
  { name: 'load-kafka', partitions: PARTITIONS, configs: { 'message.timestamp.type': 'LogAppendTime' } },
];

const allow = (resourceType, operation) => ({
  resourceType,
  operation,
  resourceName: 'load-',
  patternType: 'prefixed',
  principal: 'User:app',
});

const SECURE = {
  // Five brokers must fit on three machines.
  spread: { hosts: 'preferred' },
  tls: { secretName: 'tls' },
  auth: { usersSecret: 'users' },
  external: { enabled: true, host: '{hostIP}' },
  console: { enabled: true, ingress: { host: 'tidemark.example.com' } },
  definitions: {
    topics,
    acls: [allow('topic', 'write'), allow('topic', 'read'), allow('group', 'read')],
    quotas: [{ user: 'app', values: { producer_byte_rate: 50_000_000 } }],
  },
};

export const stopClients = (test) => Promise.all(test.clients.splice(0).map((client) => client.stop()));

async function replaceRelease(test, suffix, values) {
  await stopClients(test);
  await test.release?.remove();
  const namespace = test.namespace + suffix;
  const release = new Release(
    namespace,
    { ...values, image: test.image, podLabels: { test: namespace } },
    test,
  );
  // Fails if the namespace exists, so the cleanup deletes only what the test has created.
  await release.createNamespace();
  test.release = release;
  if (values.tls !== undefined) {
    await release.storeCertificate(test.authority, test.hostIps, CERTIFICATE_DAYS);
    await release.apply('Secret', 'users', { stringData: { app: test.password } });
  }
  return release;
}

const fromOutside = ({ hostIps, password, authority }) => ({
  brokers: [`${hostIps[0]}:31200`],
  config: { ...saslConfig(password), 'ssl.truststore.location': authority.file },
});

/** With TLS, users, external access, the console and definitions. */
export async function install(test) {
  const { perSecond, password, hostIps, authority } = test;
  const release = await replaceRelease(test, '', SECURE);
  await release.upgrade();
  // The guide runs commands in a broker, where they need no options.
  assert.match(await release.kubectl('exec tidemark-1 -- tidemark quota list -o json'), /50000000/);
  const racks = await checkRacks(test);
  const sasl = saslConfig(password);
  test.clients.push(
    await startInsideClient(release, {
      perSecond,
      config: { ...sasl, 'ssl.truststore.location': POD_AUTHORITY },
    }),
    await startOutsideClient({ perSecond, ...fromOutside(test) }),
    new KafkaClient({
      perSecond,
      brokers: [`${hostIps[0]}:31100`],
      config: { ...sasl, 'ssl.ca.location': authority.file },
    }),
  );
  await checkConsole(test);
  return racks;
}

async function checkRacks({ release, nodes }) {
  const zones = new Map(
    nodes.map(({ metadata }) => [metadata.name, metadata.labels['topology.kubernetes.io/zone']]),
  );
  const racks = (await release.tidemark('broker list')).map(({ rack }) => rack);
  const pods = (await release.pods()).slice(0, racks.length);
  assert.deepEqual(
    racks,
    pods.map(({ spec }) => zones.get(spec.nodeName) ?? ''),
  );
  return `racks ${racks.join(', ')}`;
}

/**
 * Each request has a new connection, so it fails unless the Service keeps the client on the broker with its
 * session.
 */
async function checkConsole({ release, password }) {
  const script = `
    const api = 'https://tidemark-console.${release.namespace}.svc.cluster.local:9293/api';
    const headers = { 'content-type': 'application/json', connection: 'close' };
    const body = JSON.stringify({ method: 'password', user: 'app', password: '${password}' });
    const status = async () => process.stdout.write((await fetch(api + '/topics', { headers })).status + ' ');
    await status();
    headers.cookie = (await fetch(api + '/session', { method: 'POST', headers, body })).headers.get('set-cookie').split(';')[0];
    for (let count = 0; count < 6; count++) await status();`;
  const statuses = await release.kubectl(
    `exec -i commands -- env NODE_EXTRA_CA_CERTS=${POD_AUTHORITY} node --input-type=module`,
    script,
  );
  assert.equal(statuses, `401 ${'200 '.repeat(6)}`);
}

/** Runs the commands of the guide, and deletes the original with its volumes in between. */
export async function backUpAndRestore(test) {
  await stopClients(test);
  const guide = readFileSync(join(REPOSITORY, 'docs/operations/backup.md'), 'utf8');
  const [, section] = guide.split('## Volumes on Kubernetes');
  const [backUp, restore] = [...section.matchAll(/```sh\n([^]*?)```/g)].map(([, commands]) => commands);
  const shared = {
    BACKUP: mkdtempSync(join(test.folder, 'backup-')),
    CLUSTER_ID: `${test.namespace}.tidemark`,
  };
  const follow = (commands, { namespace, valuesFile }) =>
    run(['bash', '-euc', commands], {
      environment: { ...process.env, ...shared, NAMESPACE: namespace, VALUES: valuesFile },
      cwd: REPOSITORY,
      signal: test.signal,
    });
  const { brokers, config } = fromOutside(test);
  const content = async () => ({
    records: await Promise.all(topics.map(({ name }) => readAll(brokers, name, PARTITIONS, config))),
    offsets: (await test.release.tidemark('group describe load-inside')).partitions,
  });
  const before = await content();
  assert.equal(before.offsets.length, PARTITIONS);
  await follow(backUp, test.release);
  // Without definitions, topics and ACLs can only come from the backup.
  await follow(restore, await replaceRelease(test, '-restored', { ...test.release.values, definitions: {} }));
  assert.deepEqual(await content(), before);
  return `${before.records.reduce((sum, { size }) => sum + size, 0)} records and the committed offsets are unchanged`;
}

async function installPlain(test, suffix, values) {
  const release = await replaceRelease(test, suffix, { ...values, definitions: { topics } });
  await release.upgrade({}, { wait: false });
  test.clients.push(await startInsideClient(release, { perSecond: test.perSecond, config: {} }));
  return checkRacks(test);
}

export async function installDefaults(test) {
  const racks = await installPlain(test, '-defaults', {});
  assert.doesNotMatch(await test.release.kubectl('logs tidemark-1'), /"level":"warn".*memory/);
  await pause(3_000, test.signal);
  return racks;
}

export async function installSeparateControllers(test) {
  await installPlain(test, '-separate', { controllers: { separate: true } });
  const { voters } = await test.release.tidemark('quorum status');
  assert.deepEqual(
    voters.map(({ nodeId }) => nodeId),
    [1001, 1002, 1003],
  );
  await upgrade(test);
}
