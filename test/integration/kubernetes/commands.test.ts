// The commands that the Helm chart runs, with local files and servers instead of Kubernetes.
import { once } from 'node:events';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { parseProperties, PrincipalMapper } from '@tidemark/config';
import type { NodeTemplate, Release } from '../../../packages/cli/src/commands/kubernetes/release.ts';
import { Authority } from '../certificates.ts';
import { eventually } from '../../eventually.ts';
import { Cluster } from '../cluster.ts';
import { runInProcess } from '../start-server.ts';
import { SAMPLE_RELEASE } from './sample-release.ts';

describe('tidemark kubernetes @extended', () => {
  let folder: string;
  let files = 0;
  const path = (name: string): string => join(folder, name);

  function releaseFile(changes: Partial<Release> = {}, node: Partial<NodeTemplate> = {}): string {
    const file = path(`release-${files++}.json`);
    writeFileSync(
      file,
      JSON.stringify({ ...SAMPLE_RELEASE, ...changes, node: { ...SAMPLE_RELEASE.node, ...node } }),
    );
    return file;
  }

  before(() => {
    folder = mkdtempSync(join(tmpdir(), 'tidemark-kubernetes-'));
    const authority = new Authority(folder, 'authority');
    const names = ['*.shop.svc.cluster.local', '127.0.0.1'];
    const { certificate, key } = authority.issue({
      commonName: 'node',
      organization: 'Shop, Inc. (EU/US)',
      names,
    });
    copyFileSync(certificate, path('tls.crt'));
    copyFileSync(key, path('tls.key'));
    copyFileSync(authority.file, path('ca.crt'));
  });

  after(() => rmSync(folder, { recursive: true }));

  it('configures a node from its pod, its zone and its certificate', async () => {
    const tls = { cert: readFileSync(path('tls.crt')), key: readFileSync(path('tls.key')) };
    const api = createServer(tls, ({ url, headers }, response) => {
      const isAllowed = url === '/api/v1/nodes/a' && headers.authorization === 'Bearer secret';
      const metadata = { labels: { 'topology.kubernetes.io/zone': 'west' } };
      response
        .writeHead(isAllowed ? 200 : 403)
        .end(JSON.stringify(isAllowed ? { metadata } : { message: 'forbidden' }));
    });
    await once(api.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(path('token'), 'secret');
    const release = releaseFile({ brokers: 4 }, { tlsDirectory: folder });
    const init = async (environment: Record<string, string>): Promise<string> => {
      const { stderr } = await runInProcess(
        ['kubernetes', 'init', release, path('node'), '--service-account', folder],
        '',
        {
          KUBERNETES_SERVICE_HOST: '127.0.0.1',
          KUBERNETES_SERVICE_PORT: `${(api.address() as AddressInfo).port}`,
          POD_NAME: 'tidemark-4',
          ...environment,
        },
      );
      return stderr;
    };
    try {
      expect(await init({ POD_NAME: 'tidemark-5' })).to.include('instead of `kubectl scale`');
      expect(await init({ NODE_NAME: 'b' })).to.include('node b: forbidden');
      expect(await init({ NODE_NAME: 'b', POD_RACK: 'east' })).to.include('in rack east');
      await init({ NODE_NAME: 'a' });
    } finally {
      api.close();
    }
    const settings = Object.fromEntries(
      parseProperties(readFileSync(path('node'), 'utf8')).map(({ name, value }) => [name, value]),
    );
    const subject = 'CN=node,O=Shop\\, Inc. (EU/US)';
    expect(settings).to.include({
      'node.id': '4',
      'process.roles': 'broker',
      'broker.rack': 'west',
      'node.principals': `User:${subject}`,
    });
    const admins = new PrincipalMapper(settings['listener.name.client_admin.ssl.principal.mapping.rules']!);
    expect([admins.nameOf(subject), admins.nameOf('CN=ann')]).to.deep.equal([subject, undefined]);
  });

  it('rejects a release with which nodes would not start or not reach each other', async () => {
    for (const [node, message] of [
      [{ config: { 'num.partition': 3 } }, 'num.partitions'],
      [{ config: { 'log.dirs': '/tmp' } }, 'config has log.dirs'],
      [{ config: { 'controlled.shutdown.timeout.ms': 60_000 } }, 'raise the grace period'],
      [{ voters: [1] }, 'controllers.replicas from 3 to 1'],
      [{ tlsDirectory: folder }, 'the use of TLS from off to on'],
      [{ tlsDirectory: folder, domain: 'other.svc' }, 'not valid for tidemark-1.other.svc'],
    ] as const) {
      const { code, stderr } = await runInProcess([
        'kubernetes',
        'prepare',
        releaseFile({}, node),
        releaseFile(),
      ]);
      expect(stderr).to.include(message);
      expect(code).to.equal(2);
    }
  });

  it('lets an upgrade repair a cluster that is down', async () => {
    const definitions = { topics: [{ name: 'orders', replicas: 2 }] };
    const releases = [releaseFile({ podChecksum: 'new', definitions }), releaseFile()];
    const { code, stderr } = await runInProcess([
      'kubernetes',
      'prepare',
      ...releases,
      '--brokers',
      '127.0.0.1:1',
    ]);
    expect(code, stderr).to.equal(0);
  });

  describe('with a cluster @extended', () => {
    let cluster: Cluster;
    let admin: Admin;
    const prepare = (changes: Partial<Release>, ...options: string[]) =>
      cluster.cli(['kubernetes', 'prepare', releaseFile(changes), releaseFile(), ...options]);
    const reconcile = async (changes: Partial<Release>): Promise<string> =>
      (await cluster.cli(['kubernetes', 'reconcile', releaseFile(changes)])).stderr;
    const drained = async () => (await admin.cluster.describe()).nodes.filter((node) => node.drained);
    const replicas = async () =>
      (await admin.topics.describe('orders')).partitions.flatMap((each) => each.replicas);

    before(async () => {
      cluster = await Cluster.start({
        nodes: [{ id: 1 }, { id: 2, roles: 'broker' }, { id: 3, roles: 'broker' }],
      });
      admin = cluster.admin([cluster.node(1).address]);
    });

    after(() => cluster.dispose());

    it('sets passwords, keeps the overlap of a rotation, and deletes users only with prune', async () => {
      const usersDirectory = mkdtempSync(path('users-'));
      writeFileSync(join(usersDirectory, 'ann'), 'new\n');
      for (const user of ['ann', 'bob']) await admin.security.upsertCredential({ user, password: 'old' });
      await admin.security.rotatePassword({ user: 'ann', password: 'new', overlapMs: 600_000 });
      await reconcile({ usersDirectory });
      expect(await admin.security.describeCredentials()).to.have.length(3);
      await reconcile({ usersDirectory, prune: true });
      const left = await admin.security.describeCredentials();
      expect(
        left.map((each) => `${each.user} ${each.mechanism} ${'previousExpiresAtMs' in each}`),
      ).to.have.members(['ann SCRAM-SHA-256 true', 'ann SCRAM-SHA-512 false']);
    });

    it('removes brokers only without their replicas, and undoes an abandoned scale-down', async () => {
      const topics = [
        { name: 'orders', partitions: 3, replicas: 1 },
        { name: 'wide', replicas: 2 },
      ];
      await reconcile({ definitions: { topics } });
      expect((await prepare({ brokers: 1 })).stderr).to.include('wide:0 has 2 replicas');
      expect(await drained()).to.deep.equal([]);
      expect(await reconcile({ brokers: 1 })).to.include('upgrade with replicas=3');

      await admin.topics.deleteMany(['wide']);
      expect((await prepare({ brokers: 1 })).code).to.equal(0);
      expect(await replicas()).to.deep.equal([1, 1, 1]);

      await reconcile({});
      expect(await drained()).to.deep.equal([]);
      const configure = (changes: Record<string, string>) =>
        admin.configs.alter({ resource: { type: 'broker', name: '' }, changes });
      await configure({ 'auto.replica.repair.delay.ms': '1000', 'auto.replica.repair.min.free.bytes': '0' });
      await eventually(
        'the controller to fill the brokers again',
        async () => (await replicas()).sort((a, b) => a - b).join() === '1,2,3' || undefined,
      );
      await configure({ 'auto.replica.repair.enable': 'false' });
    });

    it('keeps the partitions that were added before a rollback', async () => {
      const definitions = { topics: [{ name: 'orders', partitions: 2 }] };
      expect(await reconcile({ definitions })).to.include('the cluster matches the release');
    });

    it('rejects other replicas of a topic or a queue before it empties a broker', async () => {
      await admin.queues.create('texts', { partitions: 1, replicationFactor: 1 });
      for (const [definitions, message] of [
        [{ topics: [{ name: 'orders', replicas: 2 }] }, 'topic orders has 1 replicas, not 2'],
        [{ queues: [{ name: 'texts', replicas: 2 }] }, 'queue texts has 1 replicas, not 2'],
        [{ queues: [{ name: 'texts', partitions: 2 }] }, 'queue texts has 1 partitions, not 2'],
      ] as const) {
        const { code, stderr } = await prepare({ definitions, brokers: 2 });
        expect(stderr).to.include(message);
        expect(code).to.equal(2);
      }
      expect(await drained()).to.deep.equal([]);
      await admin.queues.delete('texts');
    });

    it('accepts definitions that are older, or that need the brokers and settings of the same upgrade', async () => {
      const definitions = {
        topics: [
          { name: 'orders', partitions: 2, replicas: 1 },
          { name: 'archive', replicas: 5, configs: { 'remote.storage.enable': true } },
        ],
        queues: [{ name: 'wider', replicas: 5 }],
      };
      const { code, stderr } = await prepare({ definitions, brokers: 5 });
      expect({ code, stderr }).to.deep.equal({ code: 0, stderr: '' });
    });

    it('sets the options of a queue that the release names, and keeps the others and a pause', async () => {
      const rateLimit = { max: 5, per: 1_000 };
      const definitions = {
        queues: [{ name: 'mails', partitions: 1, replicas: 1, attempts: 8 }],
        topics: [{ name: 'mails-dead', configs: { 'retention.ms': '30d' } }],
        groups: [{ name: 'mails', configs: {} }],
      };
      expect(await reconcile({ definitions })).to.include('the cluster matches the release');
      await admin.queues.alter('mails', { attempts: 2, rateLimit, paused: true });
      expect(await reconcile({ definitions, prune: true })).to.include('queue mails attempts: 2 -> 8');
      const shorter = { topics: [{ name: 'mails-dead', configs: { 'retention.ms': '1d' } }], queues: [] };
      expect(await reconcile({ definitions: shorter, prune: true })).to.include('allowDataLoss');
      const { options } = await admin.queues.describe('mails');
      expect(options).to.deep.include({ attempts: 8, rateLimit, paused: true });
      await admin.queues.delete('mails');
    });

    it('shortens the retention of a topic only with consent, and applies the rest', async () => {
      await admin.topics.create({ name: 'ledger', replicationFactor: 1, configs: { 'retention.ms': '-1' } });
      const definitions = {
        topics: [
          { name: 'ledger', configs: {} },
          { name: 'orders', configs: { 'retention.ms': '30d' } },
        ],
      };
      expect(await reconcile({ definitions }))
        .to.include('add topic orders retention.ms')
        .and.include('allowDataLoss');
      expect(await reconcile({ definitions, allowDataLoss: ['ledger'] })).to.include(
        'remove topic ledger retention.ms',
      );
    });

    it('rejects a roll that would stop a second broker, but not one that begins with the failed broker', async () => {
      await admin.topics.create({ name: 'safe', replicationFactor: 3 });
      await cluster.node(2).server.stop();
      expect((await prepare({ podChecksum: 'new' }, '--timeout', '1s')).code).to.equal(3);
      expect((await prepare({ podChecksum: 'new', requireHealthy: false })).code).to.equal(0);
      expect((await prepare({})).code).to.equal(0);
      const twoBrokers = [releaseFile({ brokers: 2, podChecksum: 'new' }), releaseFile({ brokers: 2 })];
      expect((await cluster.cli(['kubernetes', 'prepare', ...twoBrokers])).code).to.equal(0);
    });

    it('scales down although a move to a failed broker cannot finish', async () => {
      await admin.topics.deleteMany(['safe', 'orders', 'ledger']);
      await admin.topics.create({ name: 'stuck', partitions: 1, replicationFactor: 1 });
      await admin.cluster.reassignPartitions([{ topic: 'stuck', partition: 0, brokerIds: [2] }]);
      expect(await admin.cluster.listPartitionReassignments()).to.have.length(1);
      expect((await prepare({ brokers: 1 })).code).to.equal(0);
      expect((await admin.topics.describe('stuck')).partitions[0]!.replicas).to.deep.equal([1]);
    });
  });
});
