// Controllers that lose their disk, or return after the log entries that they need were deleted.
import { readdir, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'chai';
import { adminService } from '@tidemark/grpc';
import type { DescribeQuorumResponseOutput } from '@tidemark/messages';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const MIB = 1024 * 1024;

async function sizeOf(folder: string): Promise<number> {
  const names = await readdir(folder);
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(folder, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}

const member = (
  members: DescribeQuorumResponseOutput['voters'],
  nodeId: number,
): DescribeQuorumResponseOutput['voters'][number] | undefined =>
  members.find((each) => each.nodeId === nodeId);

describe('a controller that lost its disk @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      // A new disk gets the vote when the old one has been silent for this time.
      settings: { ...ONLY_KILLS_FAIL_OVER, 'controller.quorum.fetch.timeout.ms': '3000' },
      hasHttp: true,
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  it('is ready when it votes and is in sync again, so that all disks can be replaced in turn', async () => {
    const admin = cluster.admin();
    await admin.topics.create({ name: 'before', partitions: 3, replicationFactor: 3 });
    const old = (await cluster.quorum()).voters;
    for (const node of cluster.nodes) {
      await node.server.kill();
      await node.wipe();
      await node.start();
      await eventually(`node ${node.id} is ready`, async () => {
        const response = await fetch(`http://${node.server.listeners.HTTP!}/readyz`);
        await response.text();
        return response.ok || undefined;
      });
      const { voters } = await cluster.quorum();
      expect(member(voters, node.id)!.directoryId).not.to.equal(member(old, node.id)!.directoryId);
      expect(await node.cluster()).to.include({ topicCount: 1, underReplicatedPartitionCount: 0 });
    }
    await admin.topics.create({ name: 'after', partitions: 1, replicationFactor: 3 });
  });

  it('leads no partition of which it had the last copy, until an operator accepts the loss', async () => {
    const admin = cluster.admin();
    const node = cluster.nodes[2]!;
    await admin.topics.create({ name: 'single', assignments: [[node.id]] });
    await node.server.kill();
    await node.wipe();
    await node.start();
    const cli = (...args: string[]) => cluster.cli(args);
    const health = await cli('cluster', 'health', '-o', 'json');
    expect(health.stdout).to.contain('lost-partitions').and.to.contain('former disk of broker 3: single-0');
    expect(cluster.stderr).to.match(/last complete copy.*single-0|single-0.*last complete copy/);
    const preview = await cli('partition', 'accept-loss', '--dry-run');
    expect(preview.stdout).to.contain('broker 3 has another disk and would lose ALL records');
    expect(preview.stderr).to.contain('tidemark restore TOPIC --as');
    const leader = async () => (await admin.topics.describe('single')).partitions[0]!.leaderId;
    expect(await leader()).to.equal(-1);
    expect(await cli('partition', 'accept-loss', '--yes')).to.include({ code: 0 });
    await eventually('a leader', async () => (await leader()) === node.id || undefined);
    await eventually('a warning', () => cluster.stderr.includes('an unclean election') || undefined);
    await admin.topics.delete('single');
  });

  it('reports the partitions that a lost journal may have cost records, until their list is deleted', async () => {
    const admin = cluster.admin();
    const node = cluster.nodes[2]!;
    const { dataDirectory } = node.server;
    await admin.topics.create({ name: 'lonely', assignments: [[node.id]] });
    await node.server.kill();
    // A marker without the file is what a crash and the removal of the file leave.
    await writeFile(join(dataDirectory, 'active-journal'), '');
    await node.start();
    const findings = async () =>
      (await admin.cluster.health()).reasons.filter(({ what }) => what === 'lost-journals');
    const { detail } = await eventually('a finding', async () => (await findings())[0]);
    expect(detail).to.match(/^1 partition may lack .* broker 3 .*: lonely-0$/);
    expect(cluster.stderr).to.match(/journal is lost.*lonely-0|lonely-0.*journal is lost/);
    await rm(join(dataDirectory, 'lost-journal'));
    expect(await findings()).to.deep.equal([]);
  });
});

describe('a partition that has lost its last copy @extended', () => {
  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      // Broker 2 is unfit once it has no replicas, which must not keep its copy from being used.
      nodes: [
        { id: 1 },
        { id: 2, roles: 'broker', settings: { 'log.retention.hours': '8760' } },
        { id: 3, roles: 'broker' },
      ],
      settings: ONLY_KILLS_FAIL_OVER,
    });
  });

  after(() => cluster.dispose());

  it('continues with the older copy of a broker that has returned, which the commands name', async () => {
    const admin = cluster.admin();
    const [old, last] = [cluster.nodes[1]!, cluster.nodes[2]!];
    const cli = (...args: string[]) => cluster.cli(args);
    const state = async () => (await admin.topics.describe('moved')).partitions[0]!;
    await admin.topics.create({ name: 'moved', assignments: [[last.id, old.id]] });
    expect(await cluster.cli(['produce', 'moved'], 'kept\n')).to.include({ code: 0 });
    await old.server.kill();
    await eventually('a fencing', async () => (await state()).inSyncReplicas.length === 1 || undefined);
    await admin.cluster.reassignPartitions([{ topic: 'moved', partition: 0, brokerIds: [last.id] }]);
    await last.server.kill();
    await old.start();
    await last.wipe();
    await last.start();
    await eventually(
      'health to name the copy',
      async () =>
        (await cli('cluster', 'health', '-o', 'json')).stdout.includes(
          'moved-0 on broker 2 (up to offset 0)',
        ) || undefined,
    );
    const offer = 'has an older copy with offsets 0 to 0';
    expect((await cli('partition', 'explain', 'moved:0', '-o', 'json')).stdout).to.contain(offer);
    expect((await cli('partition', 'accept-loss', '--yes')).stdout).to.contain(`broker 2 ${offer}`);
    await eventually('the end of the move', async () => (await state()).replicas.join() === '2' || undefined);
    expect((await cli('consume', 'moved', '-e', '-f', '%v')).stdout).to.equal('kept');
  });
});

describe('a node that missed many metadata changes @extended', () => {
  const TOPICS = 100;
  const RECORDS = 100_000;
  const KEYS = [
    'retention.ms',
    'segment.bytes',
    'retention.bytes',
    'segment.ms',
    'max.message.bytes',
    'index.interval.bytes',
    'file.delete.delay.ms',
    'flush.messages',
    'flush.ms',
    'segment.index.bytes',
  ] as const;

  let cluster: Cluster;

  before(async () => {
    cluster = await Cluster.start({
      nodes: [{ id: 1 }, { id: 2 }, { id: 3 }],
      settings: {
        ...ONLY_KILLS_FAIL_OVER,
        'metadata.log.segment.bytes': `${MIB}`,
        'metadata.max.retention.bytes': `${MIB}`,
        'metadata.log.max.record.bytes.between.snapshots': `${MIB}`,
      },
    });
  });

  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });

  after(async () => {
    await cluster.dispose();
  });

  it('catches up with a snapshot if the log entries were deleted', async () => {
    const admin = cluster.admin();
    const names = Array.from({ length: TOPICS }, (_, n) => `topic-${n}`);
    await admin.topics.createMany(names.map((name) => ({ name, partitions: 1, replicationFactor: 1 })));
    const leader = await cluster.leader();
    const late = cluster.nodes.find((node) => node !== leader)!;
    await late.server.kill();
    const had = (await cluster.quorum()).logEndOffset;

    const decidedMs = performance.now();
    let turn = 0;
    let isApplied = false;
    while (!isApplied || (await leader.quorum()).commitOffset < had + RECORDS) {
      turn += 1;
      const changes = Object.fromEntries(KEYS.map((key) => [key, `${2_000_000 + turn}`]));
      const altered = await admin.configs.alterMany(
        names.map((name) => ({ resource: { type: 'topic', name }, changes })),
      );
      // A controller that is busy with these changes can lose an election. The next turn overwrites all
      // values.
      const errors = altered.flatMap(({ error }) => error ?? []);
      for (const error of errors) expect(error.error).to.equal('REQUEST_TIMED_OUT');
      isApplied = errors.length === 0;
    }
    const tookMs = performance.now() - decidedMs;
    const { logStartOffset, commitOffset } = await eventually('old log removed', async () => {
      const quorum = await leader.quorum();
      return quorum.logStartOffset > had ? quorum : undefined;
    });

    const startMs = performance.now();
    const started = late.start();
    await eventually('all metadata on the late node', async () => {
      const found = (await cluster.quorum()).voters.find(({ nodeId }) => nodeId === late.id)!;
      return found.matchOffset >= commitOffset || undefined;
    });
    const caughtUpMs = performance.now() - startMs;
    await started;
    const own = await eventually('a response from the late node', () => late.quorum());
    expect(own.appliedOffset).to.be.at.least(commitOffset);
    expect(own.logStartOffset, 'caught up with a snapshot').to.be.at.least(logStartOffset);
    const [described] = await late
      .call(adminService.DescribeConfigs, {
        resources: [{ type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: names[7]! }],
        keys: ['retention.ms'],
      })
      .then(({ results }) => results);
    expect(described!.entries[0]!.value).to.equal(`${2_000_000 + turn}`);
    const data = late.server.dataDirectory;
    process.stdout.write(
      `      ${commitOffset - had} records decided in ${Math.round(tookMs)} ms; log begins at ${logStartOffset}, the late node had ${had}\n` +
        `      caught up ${Math.round(caughtUpMs)} ms after its process began, and its log begins at ${own.logStartOffset}; store ${await sizeOf(join(data, 'metadata'))} bytes, log ${await sizeOf(join(data, '__cluster_metadata-0'))} bytes\n`,
    );
  });
});
