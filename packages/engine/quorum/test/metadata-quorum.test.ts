// Metadata quorum of several nodes: formation, replication, and the loss of nodes and disks.

import { expect } from 'chai';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import { topicIdFromBytes, type Failure, type LeaderEpoch } from '@tidemark/core';
import { defaultLogConfig } from '@tidemark/log';
import { METADATA_LOG_NAME } from '@tidemark/quorum';
import { BatchBuilder, readBatchHeader } from '@tidemark/record';
import { SimKeyValueStore } from '@tidemark/simulation';
import { defaultPeerRequestLimits } from '../src/peer/peer-requests.ts';
import { METADATA_RECORDS_PER_TURN } from '../src/raft/apply-pacer.ts';
import { QuorumGroup, TIMEOUT_MS } from './quorum-group.ts';

const errorOf = (response: object): string | undefined => (response as Partial<Failure>).error;
describe('the metadata quorum', () => {
  it('forms once all voters are running, elects a leader and executes commands from every node', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    for (const id of [1, 2, 3]) expect(errorOf(await group.createTopic(id, `t${id}`))).to.equal(undefined);
    await group.same();
    for (const id of [1, 2, 3]) expect(group.topics(id)).to.deep.equal(['t1', 't2', 't3']);
    expect(group.fatal).to.deep.equal([]);
  });

  it('waits for a missing voter and reports it', async () => {
    const group = new QuorumGroup({ voters: 3 });
    void group.start(1);
    void group.start(2);
    await group.clock.advance(10_000);
    expect(group.running).to.have.length(0);
    expect(group.waited).to.include('1 waits for 3');
    await group.clock.settle(group.start(3));
    await group.leader();
  });

  it('continues without its leader and loses no acknowledged command', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    for (const id of [2, 3]) await group.register(id);
    await group.createTopic(2, 'before');
    const leader = await group.leader();
    await group.clock.settle(group.stop(leader.self.nodeId));
    const others = [1, 2, 3].filter((id) => id !== leader.self.nodeId);
    expect(errorOf(await group.createTopic(others[0]!, 'after'))).to.equal(undefined);
    await group.clock.settle(group.start(leader.self.nodeId));
    await group.same();
    for (const id of [1, 2, 3]) expect(group.topics(id)).to.deep.equal(['after', 'before']);
  });

  it('executes no commands and serves no reads without a majority', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.clock.settle(group.stop(2));
    await group.clock.settle(group.stop(3));
    await group.clock.advance(5_000);
    const rejected = await group.createTopic(1, 'nobody');
    expect(errorOf(rejected)).to.be.oneOf(['NOT_CONTROLLER', 'REQUEST_TIMED_OUT']);
    const read = await group.clock.settle(group.node(1).readBarrier(TIMEOUT_MS));
    expect(read.ok).to.equal(false);
  });

  it('provides linearizable reads on every node', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    for (let round = 0; round < 10; round++) {
      await group.createTopic(1 + (round % 3), `t${round}`);
      const reader = group.node(1 + ((round + 1) % 3));
      const read = await group.clock.settle(reader.readBarrier(TIMEOUT_MS));
      expect(read.ok).to.equal(true);
      expect(reader.image.topicByName(`t${round}`)).to.not.equal(undefined);
    }
  });

  it('replicates its metadata to a broker that is not a voter', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.createTopic(1, 'early');
    await group.clock.settle(group.start(7));
    await group.same();
    expect(errorOf(await group.createTopic(7, 'late'))).to.equal(undefined);
    await group.same();
    expect(group.topics(7)).to.deep.equal(['early', 'late']);
    expect(group.node(7).quorum.role).to.equal('observer');
  });

  it('fences a killed broker long before its session expires, but not a paused one', async () => {
    // Without probes, only refused connections end a session early.
    const resolved = resolveConfig(brokerConfigs, { file: 'broker.unreachable.timeout.ms=0' });
    if (!resolved.ok) throw new RangeError('not a configuration');
    const group = await QuorumGroup.withBroker({ voters: 3, nodeConfig: resolved.config });
    const leader = await group.leader();
    const [killed, paused] = await group.followers();
    await group.clock.settle(group.start(7));
    for (const id of [killed!, paused!, 7]) await group.register(id, 2);
    const isFenced = (id: number) => leader.image.broker(id)!.fenced;
    group.pause(paused!);
    await group.clock.advance(3_000);
    expect(isFenced(paused!)).to.equal(false);
    group.resume(paused!);
    for (const id of [killed!, 7]) {
      const killedMs = group.clock.monotonicMs();
      group.kill(id);
      await group.until(() => isFenced(id));
      expect(group.clock.monotonicMs() - killedMs).to.be.within(500, 2_000);
    }
    expect(isFenced(paused!)).to.equal(false);
    expect(group.fatal).to.deep.equal([]);
  });

  it('answers the heartbeats of a broker that has used up its calls to other nodes', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const leader = await group.leader();
    const [id] = await group.followers();
    await group.register(id!, 2);
    const node = group.node(id!);
    const NEVER_ANSWERED = 200;
    leader.peerRequests.serve(NEVER_ANSWERED, () => new Promise(() => undefined));
    for (let count = 0; count < defaultPeerRequestLimits.maxCalls; count++)
      void node.peerRequests.call(leader.self.nodeId, NEVER_ANSWERED, new Uint8Array(0), 60_000);
    const { id: brokerId, epoch: brokerEpoch } = leader.image.broker(id!)!;
    const { appliedOffset } = node;
    const heartbeat = node.submit(
      { type: 'heartbeat', brokerId, brokerEpoch, wantFence: false, wantShutDown: false, appliedOffset },
      1_000,
    );
    expect(await group.clock.settle(heartbeat)).to.include({ fenced: false });
  });

  it('fences a broker that froze right after its registration', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const leader = await group.leader();
    const [witness] = await group.followers();
    await group.clock.settle(group.start(7));
    for (const id of [witness!, 7]) await group.register(id, 2);
    group.pause(7);
    await group.clock.advance(3_000);
    expect(leader.image.broker(7)!.fenced).to.equal(true);
  });

  for (const file of ['', 'broker.unreachable.timeout.ms=60000'])
    it(`fences a broker that died together with the active controller, with ${file || 'the defaults'}`, async () => {
      const resolved = resolveConfig(brokerConfigs, { file });
      if (!resolved.ok) throw new RangeError('not a configuration');
      const group = await QuorumGroup.withBroker({ voters: 3, nodeConfig: resolved.config });
      const before = await group.leader();
      const followers = await group.followers();
      await group.clock.settle(group.start(7));
      for (const id of [...followers, 7]) await group.register(id, 2);
      await group.clock.advance(3_000);
      const killedMs = group.clock.monotonicMs();
      group.kill(before.self.nodeId);
      group.kill(7);
      await group.until(() => group.running.some((node) => node.image.broker(7)?.fenced === true));
      expect(group.clock.monotonicMs() - killedMs).to.be.below(6_000);
      expect(group.fatal).to.deep.equal([]);
    });

  it('sends a snapshot in pieces to a node that needs removed log entries @extended', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3, keptLogBytes: 4096 });
    await group.clock.settle(group.stop(3));
    for (let at = 0; at < 200; at++) {
      expect(errorOf(await group.createTopic(1, `topic-${at}`))).to.equal(undefined);
    }
    for (const node of group.running) await group.clock.settle(node.compact());
    const missed = group.node(1).quorum.logStartOffset;
    expect(missed).to.be.greaterThan(200);
    await group.clock.settle(group.start(3));
    await group.same();
    expect(group.topics(3)).to.deep.equal(group.topics(1));
    expect(group.node(3).quorum.logStartOffset).to.be.greaterThan(0);
    // The replica continues from the snapshot, also after a restart.
    await group.clock.settle(group.stop(3));
    await group.createTopic(2, 'more');
    await group.clock.settle(group.start(3));
    await group.same();
    expect(group.topics(3)).to.include('more');
    expect(group.fatal).to.deep.equal([]);
  });

  it('rejects an added voter that kept its log but lost its vote', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.clock.settle(group.start(4, { isController: true }));
    await group.same();
    const voter = { ...group.key(4), endpoint: { host: 'node-4', port: 9291 } };
    const added = await group.clock.settle(group.node(1).changeVoters({ type: 'add', voter }, TIMEOUT_MS));
    expect(added).to.deep.equal({ ok: true });
    await group.until(() => group.node(4).quorum.role === 'follower');
    await group.clock.settle(group.stop(4));
    group.replaceDisks(4, group.disk(4), new SimKeyValueStore({ clock: group.clock }));
    const rejected = await group.clock.settle(group.start(4, { isController: true })).then(
      (node) => node.quorum,
      (cause: unknown) => cause,
    );
    expect(rejected, 'it could vote twice in one term').to.include({ error: 'KAFKA_STORAGE_ERROR' });
  });

  it('rejects a voter that kept its vote but lost its log; an observer receives the log again', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    await group.clock.settle(group.start(4));
    await group.createTopic(1, 'kept');
    await group.same();
    const restarted = async (id: number): Promise<unknown> => {
      await group.clock.settle(group.stop(id));
      await group.clock.settle(group.disk(id).removeTree(METADATA_LOG_NAME));
      return group.clock.settle(group.start(id)).then(
        () => 'started',
        (cause: unknown) => cause,
      );
    };
    expect(await restarted(4)).to.equal('started');
    await group.same();
    expect(group.topics(4)).to.deep.equal(['kept']);
    const [follower] = await group.followers();
    expect(String(await restarted(follower!)), 'others rely on its lost entries').to.contain(
      'the metadata log of this controller is incomplete',
    );
  });

  it('does not form a second cluster if a majority has lost its disks', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    for (const id of [1, 2, 3]) await group.clock.settle(group.stop(id));
    group.wipe(2);
    group.wipe(3);
    void group.start(2);
    void group.start(3);
    await group.clock.advance(30_000);
    expect(group.running).to.have.length(0);
    expect(group.waited.at(-1)).to.contain('waits for 1');
  });

  it('transfers leadership', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const leader = await group.leader();
    const to = group.running.find((node) => node !== leader)!;
    const done = await group.clock.settle(to.transferLeadership(to.self.nodeId, TIMEOUT_MS));
    expect(done).to.deep.equal({ ok: true });
    await group.until(() => to.isActive);
    expect(errorOf(await group.createTopic(leader.self.nodeId, 'after'))).to.equal(undefined);
  });

  it('continues while partitions use up the pending bytes of the log folder', async () => {
    const group = await QuorumGroup.withBroker({ voters: 1, maxLogDirPendingBytes: 4_096 });
    const data = await group.clock.settle(
      group.folder(1).openPartition('t-0', topicIdFromBytes(new Uint8Array(16).fill(5)), defaultLogConfig),
    );
    const builder = new BatchBuilder({ capacityBytes: 8_192 });
    builder.append(1, null, new Uint8Array(5_000));
    const bytes = builder.build().slice();
    const batches = [{ at: 0, ...readBatchHeader(bytes, 0) }];
    const options = { leaderEpoch: 1 as LeaderEpoch, origin: 'leader' } as const;
    // A single append is accepted regardless of its size, and then waits.
    expect(data.append(bytes, batches, options).ok).to.equal(true);
    expect(data.append(bytes.slice(), batches, options).ok).to.equal(false);
    expect(errorOf(await group.createTopic(1, 'meanwhile'))).to.equal(undefined);
    expect(group.fatal).to.deep.equal([]);
  });

  it('applies a backlog of records over several turns of the event loop', async () => {
    const group = await QuorumGroup.withBroker({ voters: 3 });
    const leader = await group.leader();
    const follower = group.node((await group.followers())[0]!);
    const recordsByTime = new Map<number, number>();
    follower.onImage((image, previous) => {
      const nowMs = group.clock.monotonicMs();
      recordsByTime.set(nowMs, (recordsByTime.get(nowMs) ?? 0) + image.offset - previous.offset);
    });
    const acl = {
      resourceType: 'topic',
      patternType: 'literal',
      principal: 'User:a',
      host: '*',
      operation: 'read',
      permission: 'allow',
    } as const;
    const submitted = Array.from({ length: 8 }, (_, round) => {
      const bindings = Array.from({ length: 250 }, (_entry, at) => ({
        resourceName: `${round}-${at}`,
        ...acl,
      }));
      return leader.submitHere({ type: 'createAcls', bindings });
    });
    await group.clock.settle(Promise.all(submitted));
    await group.same();
    expect(follower.image.access.acls.size).to.equal(2_000);
    expect(Math.max(...recordsByTime.values())).to.be.at.most(METADATA_RECORDS_PER_TURN);
  });
});
