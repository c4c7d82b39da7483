import { expect } from 'chai';
import { PeriodicTask } from '@tidemark/async';
import type { MetadataRecord } from '@tidemark/controller';
import {
  failure,
  type BrokerId,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { replaceFile } from '@tidemark/log';
import { ProducerIdManager, type ProducerIdBlock } from '@tidemark/quorum';
import { batchBaseOffset, toEmptyBatch } from '@tidemark/record';
import type { ProduceOutcome } from '@tidemark/replica';
import { at, batch, from, ReplicaNode } from './replica-node.ts';
import { readerMemory } from './reader-memory.ts';

const change = (topicId: TopicId, what: { isr?: number[]; leader?: number }): MetadataRecord => ({
  type: 'partitionChange',
  topicId,
  partition: 0 as PartitionIndex,
  isr: what.isr as BrokerId[] | undefined,
  leader: what.leader as BrokerId | undefined,
});

/** The outcome of a promise so far, without waiting for it. */
function watched<T>(work: Promise<T>): { readonly outcome: T | undefined } {
  const seen: { outcome: T | undefined } = { outcome: undefined };
  void work.then((outcome) => {
    seen.outcome = outcome;
  });
  return seen;
}

describe('the acknowledgement of a write', () => {
  let node: ReplicaNode;
  beforeEach(async () => {
    node = await ReplicaNode.start();
  });
  afterEach(() => node.close());

  it('waits for the sync with acks=all and for the write with acks=leader', async () => {
    await node.createTopic('t');
    const all = await node.produce('t', batch('a', 'b'));
    expect(all.receipt).to.deep.include({ baseOffset: 0, leaderEpoch: 4, onDisk: true, duplicate: false });
    const leader = await node.produce('t', batch('c'), 'leader');
    expect(leader.receipt).to.deep.include({ baseOffset: 2, onDisk: false });
    const none = await node.produce('t', batch('d'), 'none');
    expect(none.receipt?.baseOffset).to.equal(3);
  });

  it('does not wait for the sync with flush.policy=os, and says so', async () => {
    await node.createTopic('t', { configs: { 'flush.policy': 'os' } });
    expect((await node.produce('t', batch('a'))).receipt?.onDisk).to.equal(false);
    const { outcomes } = await node.clock.settle(node.poll([from('t')], 0));
    expect(outcomes[0]?.highWatermark).to.equal(1);
  });

  it('fails before anything is written if too few replicas are in sync (rule 6)', async () => {
    await node.createTopic('t', { replicas: [1, 2, 3], isr: [1] });
    expect((await node.produce('t', batch('a'))).failure?.error).to.equal('NOT_ENOUGH_REPLICAS');
    expect(node.replicas.describeReplicas()[0]?.logEndOffset).to.equal(0);
    // acks=leader does not depend on other replicas.
    expect((await node.produce('t', batch('a'), 'leader')).receipt?.baseOffset).to.equal(0);
  });

  it('fails with an unknown outcome if the ISR becomes too small before the commit (rule 6)', async () => {
    const topicId = await node.createTopic('t', { replicas: [1, 2, 3], isr: [1, 2] });
    const waiting = watched(node.begin('t', batch('a')));
    await node.clock.advance(1_000);
    expect(waiting.outcome, 'broker 2 has not fetched it').to.equal(undefined);
    node.change(change(topicId, { isr: [1] }));
    await node.clock.advance(0);
    expect(waiting.outcome?.failure?.error).to.equal('NOT_ENOUGH_REPLICAS_AFTER_APPEND');
  });

  it('does not fail for records that were accepted before, even if a segment is smaller', async () => {
    await node.createTopic('t', { configs: { 'segment.bytes': '1048576' } });
    const large = (): Uint8Array => batch('x'.repeat(1_100_000));
    expect((await node.produce('t', large())).failure).to.not.equal(undefined);
    const address = { topic: 't' as TopicName, topicId: undefined, partition: 0 as PartitionIndex };
    const accepted = node.replicas.appendAccepted(address, large(), 1_000, () => undefined);
    expect(await node.clock.settle(accepted)).to.equal(undefined);
  });

  it('times out exactly at the deadline, although the batch may be committed later', async () => {
    const topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
    const waiting = watched(node.begin('t', batch('a'), 'all', 500));
    await node.clock.advance(499);
    expect(waiting.outcome).to.equal(undefined);
    await node.clock.advance(1);
    expect(waiting.outcome?.failure?.error).to.equal('REQUEST_TIMED_OUT');
    node.change(change(topicId, { isr: [1] }));
    const { outcomes } = await node.clock.settle(node.poll([from('t')], 0));
    expect(outcomes[0]?.highWatermark).to.equal(1);
  });

  it('fails with a hint to the new leader if the leadership moves', async () => {
    const topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
    const waiting = watched(node.begin('t', batch('a')));
    await node.clock.advance(10);
    node.change(change(topicId, { leader: 2 }));
    await node.clock.advance(0);
    const lost: ProduceOutcome | undefined = waiting.outcome;
    expect(lost?.failure?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
    expect(lost?.leaderHint).to.deep.equal({ leaderId: 2, leaderEpoch: 5 });
    expect((await node.produce('t', batch('b'))).failure?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
  });

  it('checks the leader epoch of the client (rule 3, KIP-320)', async () => {
    await node.createTopic('t');
    const withEpoch = async (epoch: number): Promise<string | undefined> => {
      const partition = { address: at('t'), currentLeaderEpoch: epoch as LeaderEpoch, bytes: batch('x') };
      const { outcomes } = node.producePath.produce({
        acks: 'all',
        timeoutMs: 1_000,
        partitions: [partition],
      });
      return (await node.clock.settle(outcomes))[0]?.failure?.error;
    };
    expect(await withEpoch(3)).to.equal('FENCED_LEADER_EPOCH');
    expect(await withEpoch(4)).to.equal(undefined);
    expect(await withEpoch(5)).to.equal('UNKNOWN_LEADER_EPOCH');
  });
});

describe('a leader whose controller session has expired (rule 10)', () => {
  let node: ReplicaNode;
  let topicId: TopicId;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
  });
  afterEach(() => node.close());
  /** Isolates the broker and waits for the next isolation check. */
  const lose = async (): Promise<void> => {
    node.isIsolated = true;
    await node.clock.advance(200);
  };
  const committed = async (): Promise<void> => {
    node.change(change(topicId, { isr: [1] }));
    await node.produce('t', batch('a'));
    node.change(change(topicId, { isr: [1, 2] }));
  };

  it('fails pending writes at once, without a leader hint', async () => {
    const waiting = watched(node.begin('t', batch('a')));
    await node.clock.advance(1_000);
    expect(waiting.outcome).to.equal(undefined);
    await lose();
    expect(waiting.outcome?.failure?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
    expect(waiting.outcome?.failure?.message).to.contain('t-0 may have another leader');
    expect(waiting.outcome?.leaderHint).to.equal(undefined);
  });

  it('rejects writes with any acks, and deletions', async () => {
    await committed();
    await lose();
    for (const acks of ['all', 'leader', 'none'] as const) {
      const { failure: error } = await node.produce('t', batch('b'), acks);
      expect(error?.error, acks).to.equal('NOT_LEADER_OR_FOLLOWER');
    }
    expect(node.replicas.describeReplicas()[0]?.logEndOffset).to.equal(1);
    const deletion = { address: at('t'), beforeOffset: undefined };
    const [deleted] = await node.clock.settle(node.replicas.deleteRecords([deletion], 1_000));
    expect(deleted?.failure?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
  });

  it('does not acknowledge a write with acks=leader that it completed after the expiration', async () => {
    const waiting = watched(node.begin('t', batch('a'), 'leader'));
    node.isIsolated = true;
    await node.clock.advance(20);
    expect(waiting.outcome?.failure?.error).to.equal('NOT_LEADER_OR_FOLLOWER');
  });

  it('serves committed records, and redirects clients that have read all of them', async () => {
    await committed();
    const atEnd = watched(node.poll([from('t', 1)], 60_000));
    const session = node.replicas.openFetchSession();
    session.grant(1_000_000);
    session.add({ ...from('t'), positionId: 7 });
    expect(await node.clock.settle(session.next())).to.containSubset([{ sizeBytes: batch('a').length }]);
    const pushed = watched(session.next());
    await node.clock.advance(5_000);
    expect([atEnd.outcome, pushed.outcome]).to.deep.equal([undefined, undefined]);
    await lose();
    const reported = { failure: { error: 'NOT_LEADER_OR_FOLLOWER' } };
    expect(atEnd.outcome?.outcomes).to.containSubset([reported]);
    expect(pushed.outcome).to.containSubset([{ ...reported, positionId: 7 }]);
    const { outcomes } = await node.clock.settle(node.poll([from('t', 0)], 60_000));
    expect(outcomes[0]?.failure).to.equal(undefined);
    expect(outcomes[0]?.nextOffset).to.equal(1);
    session.close();
  });

  it('redirects clients that request an offset above its log, because the next leader may have it', async () => {
    await committed();
    const sendRequest = async (): Promise<unknown> =>
      (await node.clock.settle(node.poll([from('t', 5)], 60_000))).outcomes[0]?.failure?.error;
    expect(await sendRequest()).to.equal('OFFSET_OUT_OF_RANGE');
    await lose();
    expect(await sendRequest()).to.equal('NOT_LEADER_OR_FOLLOWER');
  });

  it('does not report an offset above its log as invalid while it does not know of the next leader yet', async () => {
    await committed();
    const session = node.replicas.openFetchSession();
    session.grant(1_000_000);
    node.catchUp = () => failure('REQUEST_TIMED_OUT');
    session.add({ ...from('t', 5), positionId: 7 });
    const unsure = { failure: { error: 'NOT_LEADER_OR_FOLLOWER' }, positionId: 7 };
    expect(await node.clock.settle(session.next())).to.containSubset([unsure]);
    session.close();
    node.catchUp = () => {
      node.change(change(topicId, { leader: 2 }));
      return undefined;
    };
    const { outcomes } = await node.clock.settle(node.poll([from('t', 5)], 60_000));
    expect(outcomes).to.containSubset([{ failure: { error: 'NOT_LEADER_OR_FOLLOWER' } }]);
  });

  it('returns the log start offset, but not the end offset, which may be outdated', async () => {
    await committed();
    const sendRequest = async (kind: 'start' | 'end'): Promise<unknown> => {
      const one = { address: at('t'), currentLeaderEpoch: undefined, query: { kind } } as const;
      const [reported] = await node.clock.settle(node.replicas.listOffsets([one]));
      return reported?.failure?.error ?? reported?.offset;
    };
    expect([await sendRequest('start'), await sendRequest('end')]).to.deep.equal([0, 1]);
    await lose();
    expect([await sendRequest('start'), await sendRequest('end')]).to.deep.equal([
      0,
      'NOT_LEADER_OR_FOLLOWER',
    ]);
  });

  it('continues if it reaches the controller again and is still the leader', async () => {
    const waiting = watched(node.begin('t', batch('a')));
    await lose();
    expect(waiting.outcome?.failure).to.not.equal(undefined);
    node.isIsolated = false;
    await node.clock.advance(200);
    const polling = watched(node.poll([from('t')], 60_000));
    node.change(change(topicId, { isr: [1] }));
    await node.clock.advance(0);
    // The first append was not reverted, and its outcome stays the same.
    expect(polling.outcome?.outcomes[0]).to.deep.include({ highWatermark: 1, nextOffset: 1 });
  });

  it('commits its records after an isolation that began and ended between two checks', async () => {
    await node.produce('t', batch('a'), 'leader');
    await node.clock.advance(1_000);
    // Without followers, no timeout or acknowledgement wakes the leader.
    node.isIsolated = true;
    node.change({ ...change(topicId, { isr: [1] }), replicas: [1 as BrokerId] } as MetadataRecord);
    node.isIsolated = false;
    const partition = node.replicas.partition('t', 0 as PartitionIndex)!;
    expect(partition.highWatermark).to.equal(0);
    await node.clock.advance(200);
    expect(partition.highWatermark).to.equal(1);
  });

  it('notifies its listeners again if it reached the controller only between two checks', async () => {
    await lose();
    node.isIsolated = false;
    expect(node.replicas.isCutOff).to.equal(false);
    let calls = 0;
    node.replicas.onCutOff(() => (calls += 1));
    await lose();
    expect(calls).to.equal(1);
    await node.clock.advance(1_000);
    expect(calls).to.equal(1);
  });
});

describe('the end offset of a partition', () => {
  it('is correct if the request ends the isolation of the leader', async () => {
    const node = await ReplicaNode.start();
    const topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
    await node.produce('t', batch('a', 'b'), 'leader');
    node.isIsolated = true;
    node.change(change(topicId, { leader: 1, isr: [1] }));
    await node.clock.advance(200);
    node.isIsolated = false;
    const requested = { address: at('t'), currentLeaderEpoch: undefined, query: { kind: 'end' } } as const;
    const [response] = await node.clock.settle(node.replicas.listOffsets([requested]));
    expect(response).to.deep.include({ offset: 2 });
  });
});

describe('deleting records on a new leader', () => {
  it('has to wait until it knows the high watermark', async () => {
    const node = await ReplicaNode.start();
    const topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
    await node.produce('t', batch('a', 'b'), 'leader');
    node.change(change(topicId, { leader: 1 }));
    const deleted = async (beforeOffset?: number): Promise<unknown> => {
      const deletion = { address: at('t'), beforeOffset: beforeOffset as Offset | undefined };
      const [response] = await node.clock.settle(node.replicas.deleteRecords([deletion], 1_000));
      return response?.failure?.error ?? response?.logStartOffset;
    };
    expect([await deleted(), await deleted(2), await deleted(3)]).to.deep.equal([
      'OFFSET_NOT_AVAILABLE',
      'OFFSET_NOT_AVAILABLE',
      'OFFSET_OUT_OF_RANGE',
    ]);
    node.change(change(topicId, { isr: [1] }));
    node.takesReports = true;
    await node.clock.advance(100);
    expect([await deleted(1), await deleted()]).to.deep.equal([1, 2]);
    await node.close();
  });
});

describe('reading below the high watermark', () => {
  let node: ReplicaNode;
  beforeEach(async () => {
    node = await ReplicaNode.start();
  });
  afterEach(() => node.close());

  it('does not return uncommitted records, and wakes a long poll when they are committed (rule 4)', async () => {
    const topicId = await node.createTopic('t', { replicas: [1, 2], isr: [1, 2] });
    await node.produce('t', batch('a'), 'leader');
    const waiting = watched(node.poll([from('t')], 60_000));
    await node.clock.advance(5_000);
    expect(waiting.outcome).to.equal(undefined);
    node.change(change(topicId, { isr: [1] }));
    await node.clock.advance(0);
    expect(waiting.outcome?.outcomes[0]).to.deep.include({ highWatermark: 1, nextOffset: 1 });
  });

  it('wakes a long poll for the next append after one failed on a full disk', async () => {
    await node.createTopic('t');
    node.disk.inject({ operation: 'write', path: (path) => path.endsWith('.log'), error: 'ENOSPC' });
    const rejected = await node.produce('t', batch('a', 'b', 'c'));
    expect(rejected.failure).to.deep.include({ error: 'KAFKA_STORAGE_ERROR' });
    expect(rejected.failure?.message).to.match(/^t-0 was not written\. The disk is full/);
    const waiting = watched(node.poll([from('t')], 60_000));
    await node.produce('t', batch('d'));
    await node.clock.advance(0);
    expect(waiting.outcome?.outcomes[0]).to.deep.include({ highWatermark: 1, nextOffset: 1 });
  });

  it('returns nothing after the timeout, without any disk operation', async () => {
    await node.createTopic('t');
    const before = node.disk.stepCount;
    const { outcomes, throttleMs } = await node.clock.settle(node.poll([from('t')], 500));
    expect(node.clock.monotonicMs()).to.be.at.least(500);
    expect([outcomes[0]?.sizeBytes, throttleMs]).to.deep.equal([0, 0]);
    expect(node.disk.stepCount).to.equal(before);
  });

  it('throttles a client if too many polls are waiting', async () => {
    await node.createTopic('t');
    for (let count = 0; count < 3; count++) void node.poll([from('t')], 60_000);
    const { throttleMs } = await node.clock.settle(node.poll([from('t')], 60_000));
    expect(throttleMs).to.be.above(0);
    expect(node.replicas.waitingFetches).to.equal(3);
  });

  it('wakes a long poll if its topic is deleted', async () => {
    const topicId = await node.createTopic('t');
    const waiting = watched(node.poll([from('t')], 60_000));
    await node.clock.advance(10);
    node.change({ type: 'removeTopic', topicId });
    await node.clock.advance(10);
    expect(waiting.outcome?.outcomes[0]?.failure?.error).to.equal('UNKNOWN_TOPIC_OR_PARTITION');
  });

  it('continues after batches that compaction has emptied, and returns them at the end of the log', async () => {
    await node.createTopic('t');
    for (const value of ['a', 'b', 'c', 'd']) await node.produce('t', batch(value));
    const { log } = node.replicas.partition('t', 0 as PartitionIndex)!;
    const read = log.read.bind(log);
    log.read = async (offset, options) => {
      const found = await read(offset, { ...options, maxBytes: 1 });
      return found.ok && offset !== 2 ? { ...found, parts: found.parts.map(toEmptyBatch) } : found;
    };
    const fetched = async (offset: number): Promise<readonly [number, number]> => {
      const { outcomes } = await node.clock.settle(node.poll([from('t', offset)], 0));
      return [batchBaseOffset(outcomes[0]!.parts[0]!), outcomes[0]!.nextOffset];
    };
    expect(await fetched(0)).to.deep.equal([2, 3]);
    expect(await fetched(3)).to.deep.equal([3, 4]);
  });

  it('reserves no memory for bytes that it does not send', async () => {
    await node.createTopic('t');
    await node.produce('t', batch('a'));
    const memory = readerMemory();
    const { response } = node.replicas.fetch({
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 1024,
      partitions: [from('t')],
      memory,
    });
    const fetched = await node.clock.settle(response);
    if (!('outcomes' in fetched)) throw new Error(fetched.message);
    expect(memory.usedBytes).to.equal(fetched.outcomes[0]?.sizeBytes);
  });
});

describe('a push stream', () => {
  let node: ReplicaNode;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    await node.createTopic('t', { partitions: 2 });
  });
  afterEach(() => node.close());

  it('waits for minBytes or maxWaitMs', async () => {
    const session = node.replicas.openFetchSession();
    const one = batch('x'.repeat(100));
    session.limit({ minBytes: one.length * 2, maxWaitMs: 200 });
    session.grant(1_000_000);
    session.add({ ...from('t'), positionId: 1 });
    const first = watched(session.next());
    await node.produce('t', one);
    await node.clock.advance(50);
    expect(first.outcome).to.equal(undefined);
    await node.produce('t', one.slice());
    await node.clock.advance(20);
    expect(first.outcome?.[0]?.sizeBytes).to.equal(one.length * 2);
    const second = watched(session.next());
    await node.produce('t', one.slice());
    await node.clock.advance(150);
    expect(second.outcome).to.equal(undefined);
    await node.clock.advance(60);
    expect(second.outcome?.[0]?.sizeBytes).to.equal(one.length);
    session.close();
  });

  it('continues with the partitions that did not fit in the previous push', async () => {
    const one = batch('x'.repeat(100));
    const partitions = [0, 1].map((partition) => ({
      address: at('t', partition),
      currentLeaderEpoch: undefined,
      bytes: one.slice(),
    }));
    await node.clock.settle(
      node.producePath.produce({ acks: 'all', timeoutMs: 30_000, partitions }).outcomes,
    );
    const session = node.replicas.openFetchSession();
    session.limit({ maxBytes: one.length, minBytes: 1, maxWaitMs: 200 });
    session.grant(1_000_000);
    for (const partition of [0, 1]) session.add({ ...from('t', 0, partition), positionId: partition });
    for (const positionId of [0, 1]) {
      const push = watched(session.next());
      await node.clock.advance(1_000);
      expect(push.outcome).to.containSubset([{ positionId, sizeBytes: one.length }]);
    }
    session.close();
  });

  it('does not wait longer than maxWaitMs if minBytes is raised meanwhile', async () => {
    const session = node.replicas.openFetchSession();
    session.grant(1_000_000);
    session.limit({ minBytes: 1, maxWaitMs: 200 });
    session.add({ ...from('t'), positionId: 1 });
    const push = watched(session.next());
    await node.clock.advance(10);
    session.grant(-1_000_000);
    await node.produce('t', batch('x'));
    session.limit({ minBytes: 100_000, maxWaitMs: 300 });
    session.grant(1_000_000);
    await node.clock.advance(1_000);
    expect(push.outcome).to.have.length(1);
    session.close();
  });

  it('reads nothing without credit, and ends when it is closed', async () => {
    const memory = readerMemory();
    const session = node.replicas.openFetchSession(memory);
    session.add({ ...from('t'), positionId: 1 });
    await node.produce('t', batch('x'));
    const next = watched(session.next());
    await node.clock.advance(1_000);
    expect(next.outcome).to.equal(undefined);
    expect(memory.usedBytes).to.equal(0);
    const end = session.next();
    session.close();
    expect(await end).to.equal(undefined);
    session.add({ ...from('t'), positionId: 2 });
    expect(session.partitionCount, 'a late message leaves no watcher').to.equal(0);
  });

  it('waits for new records if the log ends with a gap, as after a cleaning by an older version', async () => {
    await node.produce('t', batch('x'));
    await node.close();
    const name = 'data/t-0/00000000000000000050.log';
    await node.clock.settle(node.disk.open(name, 'create').then((file) => file.close()));
    await node.clock.settle(
      replaceFile(node.disk, 'data', 'cleaner-offset-checkpoint', Buffer.from('0\n1\nt 0 50\n')),
    );
    await node.open();
    const { log, highWatermark } = node.replicas.partition('t', 0 as PartitionIndex)!;
    expect(highWatermark).to.equal(50);
    const read = log.read.bind(log);
    let reads = 0;
    log.read = (...range) => {
      if (++reads > 10) throw new Error('reads in a loop');
      return read(...range);
    };
    const session = node.replicas.openFetchSession();
    session.grant(1_000_000);
    session.add({ ...from('t'), positionId: 1 });
    expect(await node.clock.settle(session.next())).to.containSubset([{ nextOffset: 1 }]);
    const push = watched(session.next());
    await node.clock.advance(1_000);
    expect(push.outcome).to.equal(undefined);
    await node.produce('t', batch('y'));
    await node.clock.advance(10);
    expect(push.outcome).to.containSubset([{ nextOffset: 51 }]);
    session.close();
  });

  it('limits the number of its partitions', async () => {
    await node.createTopic('wide', { partitions: 11 });
    const session = node.replicas.openFetchSession();
    for (let partition = 0; partition < 11; partition++)
      session.add({ ...from('wide', 0, partition), positionId: 1 });
    const rejected = await session.next();
    expect(rejected?.map((each) => each.failure?.error)).to.deep.equal(['INVALID_REQUEST']);
    expect(session.partitionCount).to.equal(10);
    session.close();
    expect(session.partitionCount).to.equal(0);
  });
});

describe('the partitions of a node', () => {
  it('keep committed records after a restart, and are removed if their topic was deleted meanwhile', async () => {
    const node = await ReplicaNode.start();
    await node.createTopic('kept');
    const gone = await node.createTopic('gone');
    await node.produce('kept', batch('a', 'b'));
    await node.close();
    node.change({ type: 'removeTopic', topicId: gone });
    await node.open();
    const replicas = node.replicas.describeReplicas();
    expect(replicas.map((each) => [each.topic, each.highWatermark])).to.deep.equal([['kept', 2]]);
    expect([...node.disk.contents().keys()])
      .to.include('data/kept-0/')
      .and.not.include('data/gone-0/');
    expect(node.errors).to.deep.equal([]);
    await node.close();
  });

  it('apply configuration changes', async () => {
    const node = await ReplicaNode.start();
    const topicId = await node.createTopic('t');
    node.change({ type: 'topicConfig', topicId, name: 'max.message.bytes', value: '70' });
    expect((await node.produce('t', batch('x'.repeat(50)))).failure?.error).to.equal('MESSAGE_TOO_LARGE');
    node.change({ type: 'topicConfig', topicId, name: 'max.message.bytes', value: null });
    expect((await node.produce('t', batch('x'.repeat(50)))).failure).to.equal(undefined);
    await node.close();
  });

  it('remove expired records periodically', async () => {
    const node = await ReplicaNode.start();
    await node.createTopic('t', { configs: { 'retention.ms': '1000' } });
    await node.produce('t', batch('old'));
    const poll = watched(node.poll([from('t', 1)], 600_000));
    await node.clock.advance(299_000);
    expect(node.replicas.describeReplicas()[0]?.logStartOffset).to.equal(0);
    await node.clock.advance(2_000);
    expect(node.replicas.describeReplicas()[0]?.logStartOffset).to.equal(1);
    await node.clock.advance(1);
    // The long poll at the log end was woken, checked its offset again and found it valid.
    expect(poll.outcome?.outcomes[0]).to.deep.include({ logStartOffset: 1, sizeBytes: 0 });
    await node.close();
  });
});

describe('producer ids', () => {
  it('are unique, and one request for a block serves all waiting callers', async () => {
    let requested = 0;
    const ids = new ProducerIdManager(() => {
      requested += 1;
      return Promise.resolve({ firstProducerId: requested * 100, length: 3 });
    });
    const given = await Promise.all(Array.from({ length: 7 }, () => ids.next()));
    expect(new Set(given).size).to.equal(7);
    expect(requested).to.equal(3);
  });

  it("fail with the controller's error and are requested again the next time", async () => {
    const responses: (ProducerIdBlock | Failure)[] = [
      failure('NOT_CONTROLLER'),
      { firstProducerId: 7, length: 1 },
    ];
    const ids = new ProducerIdManager(() => Promise.resolve(responses.shift()!));
    expect(await ids.next()).to.deep.include({ error: 'NOT_CONTROLLER' });
    expect(await ids.next()).to.equal(7);
  });
});

describe('a periodic task', () => {
  it('continues after a failed run, with one run at a time', async () => {
    const node = new ReplicaNode();
    const runs: number[] = [];
    const errors: unknown[] = [];
    const task = new PeriodicTask(
      node.clock,
      100,
      () => {
        runs.push(node.clock.monotonicMs());
        return runs.length === 1 ? Promise.reject(new Error('once')) : Promise.resolve();
      },
      (cause) => errors.push(cause),
    );
    await node.clock.advance(350);
    expect(runs).to.deep.equal([100, 200, 300]);
    expect(errors).to.have.length(1);
    await task.close();
    await node.clock.advance(1_000);
    expect(runs).to.have.length(3);
  });
});

describe('a replica manager that is closed during its start', () => {
  class HastyNode extends ReplicaNode {
    protected override beforeStart(): void {
      void this.replicas.close();
    }
  }

  it('follows no topics and leaves no timer', async () => {
    const node = new HastyNode();
    await node.open();
    expect(node.clock.pending).to.equal(0);
    await node.createTopic('t');
    expect(node.replicas.findTopic('t' as TopicName, undefined)).to.include({
      error: 'UNKNOWN_TOPIC_OR_PARTITION',
    });
    await node.close();
  });
});
