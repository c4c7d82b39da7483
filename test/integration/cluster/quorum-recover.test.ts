// `tidemark quorum recover` and `rejoin` with real processes.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';
import { runCommand } from '../start-server.ts';

const settingsOf = ({ id, server }: ClusterNode): string[] =>
  [`node.id=${id}`, `log.dirs=${server.dataDirectory}`].flatMap((setting) => ['--set', setting]);

describe('a cluster that has lost two of three voters @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  it('continues from the survivor, and keeps the data of a voter that returns with newer metadata', async () => {
    const [one, two, three] = [cluster.node(1), cluster.node(2), cluster.node(3)];
    const recover = (...args: string[]) => cluster.cli(['quorum', 'recover', ...settingsOf(one), ...args]);
    const admin = cluster.admin();
    await admin.topics.create({ name: 'orders', partitions: 1, replicationFactor: 3 });
    expect((await cluster.cli(['produce', 'orders'], 'before\n')).code).to.equal(0);
    await one.server.kill();
    await admin.topics.create({ name: 'late', partitions: 1, replicationFactor: 3 });
    expect((await cluster.cli(['produce', 'late'], 'unknown to node 1\n')).code).to.equal(0);
    expect(await readdir(two.server.dataDirectory)).to.include('late-0');
    expect((await recover('-y')).stderr).to.contain('the quorum works');
    await Promise.all([two.server.kill(), three.server.kill()]);
    await three.wipe();

    const unconfirmed = await recover();
    expect(unconfirmed.code, unconfirmed.stderr).to.equal(2);
    expect(unconfirmed.stdout).to.contain('Voters without a copy here: 2, 3');
    const recovered = await recover('-y');
    expect(recovered.code, recovered.stderr).to.equal(0);
    await Promise.all([one.start(), three.start()]);
    expect(await two.start().catch(String)).to.contain('tidemark quorum rejoin');

    const backup = join(two.server.directory, 'backup');
    const rejoined = await runCommand(['quorum', 'rejoin', '--backup', backup, ...settingsOf(two)]);
    expect(rejoined.code, rejoined.stderr).to.equal(0);
    expect(await readdir(backup)).to.include.members(['late-0', 'orders-0', 'metadata']);
    await two.start();
    for (const { nodeId, directoryId, host, port } of (await cluster.quorum()).observers) {
      await admin.cluster.addVoter({ nodeId, directoryId, host, port });
    }
    await eventually('all replicas in sync', async () =>
      (await one.cluster()).underReplicatedPartitionCount === 0 ? true : undefined,
    );

    await one.server.kill();
    expect((await cluster.cli(['produce', 'orders'], 'after\n')).code).to.equal(0);
    const read = await cluster.cli(['consume', 'orders', '-n', '2', '-f', '%v\\n']);
    expect(read.stdout).to.equal('before\nafter\n');
  });
});
