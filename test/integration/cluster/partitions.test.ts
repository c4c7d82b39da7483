// Partition states in a cluster of three real nodes, when it is healthy and when a node is down.
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

interface Explained {
  readonly topic: string;
  readonly partition: number;
  readonly state: string;
  readonly leaderId: number;
  readonly inSyncReplicas: readonly number[];
  readonly replicas: readonly {
    readonly brokerId: number;
    readonly role: string;
    readonly fenced: boolean;
    readonly note: string;
  }[];
  readonly candidates: readonly { readonly brokerId: number; readonly by: string }[];
}

describe('tidemark partition @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
    await eventually('a topic with three replicas', async () => {
      const { code } = await cluster.cli([
        'topic',
        'create',
        'orders',
        '-p',
        '3',
        '-r',
        '3',
        '--if-not-exists',
      ]);
      return code === 0 ? true : undefined;
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  async function explained(name: string): Promise<Explained> {
    const { code, stdout, stderr } = await cluster.cli(['partition', 'explain', name, '-o', 'json']);
    expect(code, stderr).to.equal(0);
    return JSON.parse(stdout) as Explained;
  }

  it('lists and explains a healthy partition as text and as JSON', async () => {
    // Replicas are created a moment after the topic.
    const reported = await eventually('all replicas of orders:0 there', async () => {
      const found = await explained('orders:0');
      const roles = found.replicas.map(({ role }) => role);
      return roles.includes('leader') && !roles.includes('absent') ? found : undefined;
    });
    expect(reported).to.include({ topic: 'orders', partition: 0 });
    expect(reported.replicas).to.have.length(3);
    const leader = reported.replicas.find(({ brokerId }) => brokerId === reported.leaderId);
    expect(leader?.role).to.equal('leader');
    const others = reported.replicas.filter(({ brokerId }) => brokerId !== reported.leaderId);
    for (const { role } of others) expect(role).to.be.oneOf(['follower', 'changing']);

    const text = await cluster.cli(['partition', 'explain', 'orders:0']);
    expect(text.stdout).to.match(/^PARTITION +orders:0\n/);
    expect(text.stdout).to.match(/\nWRITE acks=1 {4}yes\n/);
    expect(text.stdout).to.contain(
      `Leader candidates, in order of preference:\n  1. broker ${reported.leaderId}  in sync`,
    );

    const list = await cluster.cli(['partition', 'list', '--topic', 'orders', '-o', 'json']);
    expect(list.code, list.stderr).to.equal(0);
    expect((JSON.parse(list.stdout) as Explained[]).map(({ partition }) => partition)).to.deep.equal([
      0, 1, 2,
    ]);
    const offline = await cluster.cli(['partition', 'list', '--offline', '-o', 'json']);
    expect([offline.code, JSON.parse(offline.stdout)]).to.deep.equal([0, []]);
  });

  it('reports a missing partition or topic, and an invalid name', async () => {
    const [partition, topic, name] = await Promise.all([
      cluster.cli(['partition', 'explain', 'orders:9']),
      cluster.cli(['partition', 'explain', 'missing:0']),
      cluster.cli(['partition', 'explain', 'orders']),
    ]);
    expect([partition.code, topic.code, name.code]).to.deep.equal([4, 4, 2]);
    expect(partition.stderr).to.contain('topic orders has no partition 9, only 0 to 2');
  });

  it('reports a stopped broker as unknown, and its partitions as under-replicated', async () => {
    const controller = await cluster.leader();
    const gone = cluster.nodes.find((node) => node !== controller)!;
    await gone.server.kill();
    const reported = await eventually(`broker ${gone.id} out of sync`, async () => {
      const found = await explained('orders:0');
      return found.inSyncReplicas.includes(gone.id) ? undefined : found;
    });
    const replica = reported.replicas.find(({ brokerId }) => brokerId === gone.id);
    expect(replica).to.include({ role: 'unknown', fenced: true });
    expect(replica?.note).to.contain('state unknown: ');
    expect(reported.candidates.at(-1)).to.include({ brokerId: gone.id, by: 'unclean' });
    const list = await cluster.cli(['partition', 'list', '--under-replicated', '-o', 'json']);
    expect(list.code).to.equal(3);
    expect(JSON.parse(list.stdout)).to.have.length(3);
  });

  it('elects other leaders if a broker cannot open its replica', async () => {
    // Another node may be down.
    const { id, server } = await cluster.leader();
    // Directories of another topic block the paths of the node's new replicas.
    for (const index of [0, 1, 2]) {
      const folder = join(server.dataDirectory, `blocked-${index}`);
      await mkdir(folder);
      await writeFile(join(folder, 'partition.metadata'), 'version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAg');
    }
    const created = await cluster.cli(['topic', 'create', 'blocked', '-p', '3', '-r', '3']);
    expect(created.code, created.stderr).to.equal(0);
    for (const index of [0, 1, 2]) {
      const reported = await eventually(`others in sync of blocked:${index}`, async () => {
        const found = await explained(`blocked:${index}`);
        return found.inSyncReplicas.includes(id) ? undefined : found;
      });
      expect(reported.leaderId).to.be.greaterThan(0).and.not.equal(id);
      const own = reported.replicas.find(({ brokerId }) => brokerId === id);
      expect(own?.role).to.equal('unopened');
    }
    const health = await cluster.cli(['cluster', 'health', '-o', 'json']);
    expect(health.stdout).to.contain('unopened-replicas').and.to.contain('belongs to the topic with id');
  });
});
