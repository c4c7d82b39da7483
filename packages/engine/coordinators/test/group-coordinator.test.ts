import { expect } from 'chai';
import type { PendingGroupResponse } from '@tidemark/coordinators';
import type { Offset, PartitionIndex, ProducerEpoch, ProducerId } from '@tidemark/core';
import { encodeGroupRecord, GroupShard, type GroupId, type InstanceId, type MemberId } from '@tidemark/group';
import { BatchBuilder, validateBatches, type Codecs } from '@tidemark/record';
import { GroupNode, RETENTION_MS, seen } from './group-node.ts';

/** The high watermark does not advance until the test removes replica 2 from the ISR. */
const HELD = { replicas: [1, 2], isr: [1, 2] };

/** Appends a batch that the partition's coordinator did not write. */
function append(node: GroupNode, ...records: readonly { key: Uint8Array; value: Uint8Array | null }[]): void {
  const builder = new BatchBuilder({ capacityBytes: 256 });
  for (const { key, value } of records) builder.append(1_800_000_000_000, key, value);
  const bytes = builder.build().slice();
  const valid = validateBatches(bytes, { maxBatchBytes: 9e6, maxInflatedBytes: 9e6, codecs: {} as Codecs });
  if (!valid.ok) throw new Error(valid.message);
  const appended = node.offsets.append(bytes, valid.batches);
  if (!appended.ok) throw new Error(appended.message);
}

function join(node: GroupNode, groupId: string, instanceId: string): PendingGroupResponse<'join'> {
  return node.groups.send<'join'>({
    type: 'join',
    groupId: groupId as GroupId,
    memberId: '' as MemberId,
    newMemberId: node.groups.newMemberId(instanceId),
    instanceId: instanceId as InstanceId,
    clientId: 'c',
    clientHost: 'h',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: new Uint8Array(100) }],
    reason: undefined,
  });
}

describe('the response of a group coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('rule 16: waits for the high watermark, and reads return only committed offsets', async () => {
    node = await GroupNode.start(HELD);
    const first = seen(node.commit('g', 1));
    const second = seen(node.commit('g', 2, 't', 1));
    await node.clock.advance(1_000);
    expect(node.offsets.log.nextOffset).to.equal(2);
    expect([first.of, second.of, node.committed('g')]).to.deep.equal([undefined, undefined, {}]);
    node.decide({ isr: [1] });
    await node.clock.advance(1);
    expect([first.of, second.of]).to.deep.equal(['ok', 'ok']);
    expect(node.committed('g')).to.deep.equal({ 't-0': 1, 't-1': 2 });
  });

  it('is COORDINATOR_NOT_AVAILABLE after the commit timeout, although the offset may be committed later', async () => {
    node = await GroupNode.start(HELD);
    const commit = seen(node.commit('g', 1));
    await node.clock.advance(node.settings.commitTimeoutMs - 1);
    expect(commit.of).to.equal(undefined);
    await node.clock.advance(2);
    expect(commit.of).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.committed('g')).to.deep.equal({});
    node.decide({ isr: [1] });
    await node.clock.advance(1);
    expect(node.committed('g')).to.deep.equal({ 't-0': 1 });
  });

  it('is an immediate error if too few replicas are in sync, and nothing is written', async () => {
    node = await GroupNode.start({ replicas: [1, 2, 3], isr: [1] });
    const commit = seen(node.commit('g', 1));
    await node.clock.advance(0);
    expect(commit.of).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.offsets.log.nextOffset).to.equal(0);
  });

  it('is discarded when the client disconnects', async () => {
    node = await GroupNode.start();
    const pending = join(node, 'g', 'one');
    expect(node.groups.status.waitingRequests).to.equal(1);
    pending.cancel();
    expect(node.groups.status.waitingRequests).to.equal(0);
    expect(await pending.response).to.deep.include({ error: 'REQUEST_TIMED_OUT' });
    await node.clock.advance(20_000);
  });
});

describe('group records while an earlier batch is in flight', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  /** Record count and size of each batch in the partition. */
  async function batches(): Promise<{ readonly records: number; readonly sizeBytes: number }[]> {
    const { log } = node.offsets;
    const upTo = log.nextOffset;
    const read = await log.read(0 as Offset, { maxBytes: 9e6, upTo, atLeastOne: true });
    if (!read.ok) throw new Error(read.message);
    return read.parts.flatMap((part) => {
      const valid = validateBatches(part, {
        maxBatchBytes: 9e6,
        maxInflatedBytes: 9e6,
        codecs: {} as Codecs,
        origin: 'replica',
      });
      if (!valid.ok) throw new Error(valid.message);
      return valid.batches.map(({ lastOffsetDelta, sizeBytes }) => ({
        records: lastOffsetDelta + 1,
        sizeBytes,
      }));
    });
  }

  const commits = (from: number, to: number): { readonly of: string | undefined }[] =>
    Array.from({ length: to - from }, (_, at) => seen(node.commit(`g${from + at}`, from + at)));

  it('are combined into one batch after the linger time', async () => {
    node = await GroupNode.start(HELD);
    commits(0, 1);
    await node.clock.advance(1);
    expect(node.offsets.log.nextOffset, 'no linger time without a batch in flight').to.equal(1);
    commits(1, 20);
    await node.clock.advance(node.limits.appendLingerMs - 1);
    expect(node.offsets.log.nextOffset).to.equal(1);
    await node.clock.advance(2);
    expect(node.offsets.log.nextOffset).to.equal(20);
    expect((await batches()).map(({ records }) => records)).to.deep.equal([1, 19]);
  });

  it('are written as soon as that batch is committed', async () => {
    node = await GroupNode.start(HELD);
    await node.close();
    node.limits = { ...node.limits, appendLingerMs: 60_000 };
    node.decide({ isr: [1] });
    await node.open();
    node.decide({ isr: [1, 2] });
    commits(0, 1);
    await node.clock.advance(1);
    const later = commits(1, 10);
    await node.clock.advance(1_000);
    expect(node.offsets.log.nextOffset).to.equal(1);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(new Set(later.map(({ of }) => of))).to.deep.equal(new Set(['ok']));
    expect((await batches()).map(({ records }) => records)).to.deep.equal([1, 9]);
  });

  it('are visible to the next request before they are written', async () => {
    node = await GroupNode.start(HELD);
    commits(0, 1);
    await node.clock.advance(1);
    const commit = seen(node.commit('g', 7));
    const deletion = node.groups.send<'deleteGroup'>({
      type: 'deleteGroup',
      groupId: 'g' as GroupId,
    }).response;
    expect(node.offsets.log.nextOffset, 'the commit is not written yet').to.equal(1);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect([commit.of, await deletion]).to.deep.equal(['ok', { ok: true }]);
    expect(node.committed('g')).to.deep.equal({});
    await node.restart();
    expect(node.committed('g')).to.deep.equal({});
    expect(node.committed('g0')).to.deep.equal({ 't-0': 0 });
  });

  it('are split into batches by max.message.bytes, but not within a request', async () => {
    node = await GroupNode.start({ ...HELD, configs: { 'max.message.bytes': '1000' } });
    commits(0, 1);
    await node.clock.advance(1);
    commits(1, 60);
    await node.clock.advance(10);
    const written = await batches();
    expect(written.reduce((sum, { records }) => sum + records, 0)).to.equal(60);
    expect(written.length).to.be.within(5, 12);
    for (const { sizeBytes } of written) expect(sizeBytes).to.be.at.most(1_000);
  });

  it('are reverted and reported as failed if they cannot be appended', async () => {
    node = await GroupNode.start(HELD);
    commits(0, 1);
    await node.clock.advance(1);
    const gathered = [seen(node.commit('g0', 50)), ...commits(1, 4)];
    const deletion = node.groups.send<'deleteGroup'>({
      type: 'deleteGroup',
      groupId: 'g0' as GroupId,
    }).response;
    // The ISR becomes too small before the linger time is over.
    node.setMinInsyncReplicas(2);
    node.decide({ isr: [1] });
    await node.clock.advance(node.limits.appendLingerMs + 1);
    expect(new Set(gathered.map(({ of }) => of))).to.deep.equal(new Set(['COORDINATOR_NOT_AVAILABLE']));
    expect(await deletion).to.deep.include({ error: 'COORDINATOR_NOT_AVAILABLE' });
    expect(node.offsets.log.nextOffset).to.equal(1);
    node.setMinInsyncReplicas(1);
    await settle(node, node.commit('g9', 9));
    expect(node.committed('g0')).to.deep.equal({ 't-0': 0 });
    expect(node.committed('g1')).to.deep.equal({});
    await node.restart();
    expect([node.committed('g0'), node.committed('g9')]).to.deep.equal([{ 't-0': 0 }, { 't-0': 9 }]);
  });

  it('fail together with that batch if the disk is full', async () => {
    node = await GroupNode.start(HELD);
    node.disk.inject({ operation: 'write', path: (path) => path.endsWith('.log'), error: 'ENOSPC' });
    const first = commits(0, 1);
    await node.clock.advance(0);
    const lost = [...first, ...commits(1, 5)];
    await node.clock.advance(10);
    expect(new Set(lost.map(({ of }) => of))).to.deep.equal(new Set(['NOT_COORDINATOR']));
    expect(node.offsets.log.nextOffset).to.equal(0);
    node.decide({ isr: [1] });
    await settle(node, node.commit('g1', 5));
    expect([node.committed('g0'), node.committed('g1')]).to.deep.equal([{}, { 't-0': 5 }]);
  });

  it('are discarded if the leadership ends before they are written', async () => {
    node = await GroupNode.start(HELD);
    commits(0, 1);
    await node.clock.advance(1);
    const gathered = commits(1, 3);
    node.decide({ leader: 2 });
    await node.clock.advance(0);
    expect(gathered.map(({ of }) => of)).to.deep.equal(['NOT_COORDINATOR', 'NOT_COORDINATOR']);
    expect(node.offsets.log.nextOffset).to.equal(1);
  });

  it('are written at once if the linger time is 0', async () => {
    node = await GroupNode.start(HELD);
    await node.close();
    node.limits = { ...node.limits, appendLingerMs: 0 };
    node.decide({ isr: [1] });
    await node.open();
    node.decide({ isr: [1, 2] });
    for (let offset = 0; offset < 3; offset++) {
      commits(offset, offset + 1);
      await node.clock.advance(0);
      expect(node.offsets.log.nextOffset).to.equal(offset + 1);
    }
  });
});

describe('a pending write of a group coordinator when the ISR becomes too small', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('fails at once with an unknown outcome (NOT_ENOUGH_REPLICAS_AFTER_APPEND) and may be committed later', async () => {
    node = await GroupNode.start({ ...HELD, configs: { 'min.insync.replicas': '2' } });
    const waiting = seen(node.commit('g', 1));
    await node.clock.advance(10);
    expect(waiting.of).to.equal(undefined);
    node.decide({ isr: [1] });
    await node.clock.advance(0);
    expect(waiting.of).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.committed('g'), 'not committed').to.deep.equal({});
    const rejected = seen(node.commit('g', 2));
    await node.clock.advance(0);
    expect(rejected.of).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.offsets.log.nextOffset, 'no further writes').to.equal(1);
    node.setMinInsyncReplicas(1);
    await node.clock.advance(10);
    expect(node.committed('g')).to.deep.equal({ 't-0': 1 });
  });
});

describe('a failed write of a group coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('rule 16: fails all later writes and reverts the state to that of the log', async () => {
    node = await GroupNode.start();
    const before = seen(node.commit('g', 1));
    await node.clock.advance(10);
    expect(before.of).to.equal('ok');
    node.disk.inject({ operation: 'write', path: (path) => path.endsWith('.log'), error: 'ENOSPC' });
    const lost = [seen(node.commit('g', 2)), seen(node.commit('g', 3)), seen(node.commit('h', 4))];
    await node.clock.advance(10);
    // Kafka's error for a failed disk. Clients then look up the coordinator again.
    expect(lost.map(({ of }) => of)).to.deep.equal(Array(3).fill('NOT_COORDINATOR'));
    expect([node.committed('g'), node.committed('h')]).to.deep.equal([{ 't-0': 1 }, {}]);
    const after = seen(node.commit('h', 5));
    await node.clock.advance(10);
    expect(after.of).to.equal('ok');
    expect(node.offsets.log.logEndOffset).to.equal(2);
    await node.restart();
    expect([node.committed('g'), node.committed('h')]).to.deep.equal([{ 't-0': 1 }, { 't-0': 5 }]);
  });

  it('makes it reload the partition if another writer has appended to it', async () => {
    node = await GroupNode.start();
    await settle(node, node.commit('g', 1));
    append(node, encodeGroupRecord({ type: 'group', groupId: 'other' as GroupId, value: undefined }));
    const rejected = await node.clock.settle(node.commit('g', 2).response);
    expect(rejected).to.deep.include({ ok: false, error: 'NOT_COORDINATOR' });
    expect(node.committed('g')).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(node.errors).to.have.length(1);
    expect(node.errors[0]).to.contain('__consumer_offsets-0').and.contain('ends at offset 2 instead of 1');
    await node.restart();
    expect(node.committed('g')).to.deep.equal({ 't-0': 1 });
  });
});

describe('a broker that becomes group coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('rule 16: serves requests only after everything it has loaded is committed', async () => {
    node = await GroupNode.start(HELD);
    const commit = seen(node.commit('g', 7));
    await node.clock.advance(10);
    await node.restart();
    expect(commit.of).to.equal('NOT_COORDINATOR');
    expect(node.committed('g')).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    expect(await node.clock.settle(node.commit('g', 8).response)).to.deep.include({
      error: 'COORDINATOR_LOAD_IN_PROGRESS',
    });
    await node.clock.advance(60_000);
    expect(node.committed('g')).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    expect(node.groups.list().failure?.error).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(node.committed('g')).to.deep.equal({ 't-0': 7 });
  });

  it('loads what other leaders have written, and fails its pending requests with NOT_COORDINATOR', async () => {
    node = await GroupNode.start(HELD);
    node.decide({ isr: [1] });
    await settle(node, node.commit('g', 1));
    node.decide({ isr: [1, 2] });
    const waiting = seen(node.commit('g', 2));
    const joining = join(node, 'g', 'one').response;
    await node.clock.advance(10);
    node.decide({ leader: 2 });
    await node.clock.advance(0);
    expect(waiting.of).to.equal('NOT_COORDINATOR');
    expect(await node.clock.settle(joining)).to.deep.include({ error: 'NOT_COORDINATOR' });
    expect(node.committed('g')).to.equal('NOT_COORDINATOR');
    // This broker leads again. The unacknowledged commit is still in the log and is committed in the new
    // epoch.
    node.decide({ leader: 1 });
    await node.clock.advance(10);
    expect(node.committed('g')).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(node.committed('g')).to.deep.equal({ 't-0': 2 });
    expect(node.groups.status.partitions).to.deep.equal({
      loading: 0,
      unloaded: 0,
      active: 1,
      failed: 0,
      over: 0,
    });
  });

  it('has lost no acknowledged commit after a power failure', async () => {
    node = await GroupNode.start();
    for (let offset = 1; offset <= 20; offset++) {
      await settle(node, node.commit(`g${offset % 3}`, offset, 't', offset % 2));
    }
    const before = ['g0', 'g1', 'g2'].map((groupId) => node.committed(groupId));
    void node.commit('g0', 999);
    node = await GroupNode.afterCrash(node, 'nothing');
    expect(['g0', 'g1', 'g2'].map((groupId) => node.committed(groupId))).to.deep.equal(before);
  });

  it('loads in chunks and lets other work run between them', async () => {
    node = await GroupNode.start();
    await node.close();
    node.limits = { ...node.limits, loadChunkBytes: 2_000 };
    await node.open();
    // A read returns complete batches, so write several small ones.
    for (let offset = 1; offset <= 300; offset++) {
      void node.commit(`g${offset}`, offset);
      if (offset % 5 === 0) await node.clock.advance(10);
    }
    const { sizeBytes } = node.offsets.log;
    node.decide({ leader: 2 });
    node.decide({ leader: 1 });
    // All data is in memory. Without yielding, it would be read in a single turn, without a clock event.
    const before = node.clock.events;
    await node.clock.advance(0);
    expect(node.clock.events - before).to.be.at.least(Math.floor(sizeBytes / 2_000));
    await node.clock.advance(10);
    expect(node.committed('g300')).to.deep.equal({ 't-0': 300 });
  });

  it('treats committed records as uncommitted for one chunk at most while it loads them', async () => {
    node = await GroupNode.start();
    await node.close();
    node.limits = { ...node.limits, loadChunkBytes: 2_000 };
    await node.open();
    for (let offset = 1; offset <= 300; offset++) {
      void node.commit(`g${offset}`, offset);
      if (offset % 5 === 0) await node.clock.advance(10);
    }
    const { replay, committed } = Object.getOwnPropertyDescriptors(GroupShard.prototype);
    let kept = 0;
    let most = 0;
    GroupShard.prototype.replay = function (...replayed) {
      most = Math.max(most, ++kept);
      replay.value!.apply(this, replayed);
    };
    GroupShard.prototype.committed = function (...below) {
      kept = 0;
      return committed.value!.apply(this, below);
    };
    try {
      node.decide({ leader: 2 });
      node.decide({ leader: 1 });
      await node.clock.advance(10);
    } finally {
      Object.defineProperties(GroupShard.prototype, { replay, committed });
    }
    expect(node.committed('g300')).to.deep.equal({ 't-0': 300 });
    expect(most, 'of 300 records').to.be.within(1, 50);
  });

  it('does not serve a partition that it cannot read completely, and reports the reason', async () => {
    node = await GroupNode.start();
    await settle(node, node.commit('g', 1));
    // Key version 17 belongs to streams groups, which are not supported.
    append(node, { key: Uint8Array.of(0, 17, 0, 1, 103), value: Uint8Array.of(0) });
    await node.clock.advance(10);
    await node.restart();
    const failed = node.groups.fetchOffsets('g' as GroupId, undefined);
    expect(failed).to.deep.include({ ok: false, error: 'COORDINATOR_NOT_AVAILABLE' });
    expect((failed as { message: string }).message).to.contain('a key of version 17');
    expect(node.errors.at(-1)).to.contain('__consumer_offsets-0 at offset 1');
    expect(node.groups.status.partitions.failed).to.equal(1);
  });

  it('rejects offsets of a transaction that the group joined under an earlier leadership', async () => {
    node = await GroupNode.start(HELD);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    const joined = (whileJoining: () => void) =>
      node.groups.joined(
        'g' as GroupId,
        () => {
          whileJoining();
          return Promise.resolve(undefined);
        },
        7 as ProducerId,
      );
    expect(await joined(() => undefined)).to.equal(undefined);
    const late = await joined(() => {
      node.decide({ leader: 2 });
      node.decide({ leader: 1 });
    });
    expect(late?.error).to.equal('NOT_COORDINATOR');
    expect((await joined(() => undefined))?.error).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
  });

  it('rejects offsets of an older client whose transaction ended while the group joined it', async () => {
    node = await GroupNode.start();
    const producerId = 7 as ProducerId;
    const joinedDuringMarker = async (transactionVersion: 0 | 2): Promise<unknown> => {
      const epochs = { producerEpoch: 1 as ProducerEpoch, coordinatorEpoch: 0 };
      const marker = { producerId, ...epochs, transactionVersion, committed: false };
      const end = () => node.groups.endTransaction(0 as PartitionIndex, marker);
      return (await node.clock.settle(node.groups.joined('g' as GroupId, end, producerId)))?.error;
    };
    expect(await joinedDuringMarker(0)).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    // Newer clients begin their next transaction while the markers of the previous one are being written.
    expect(await joinedDuringMarker(2)).to.equal(undefined);
  });

  it('skips control batches', async () => {
    node = await GroupNode.start();
    const builder = new BatchBuilder({ capacityBytes: 64 });
    builder.append(1, Uint8Array.of(0, 0, 0, 0), Uint8Array.of(0, 0, 0, 0, 0, 0));
    const bytes = builder.build({ isControl: true, producerId: 1, producerEpoch: 0 }).slice();
    const rules = {
      maxBatchBytes: 9e6,
      maxInflatedBytes: 9e6,
      codecs: {} as Codecs,
      acceptControlBatches: true,
    };
    const valid = validateBatches(bytes, rules);
    if (!valid.ok) throw new Error(valid.message);
    node.offsets.append(bytes, valid.batches);
    await node.restart();
    expect(node.committed('g')).to.deep.equal({});
    await settle(node, node.commit('g', 1));
    expect(node.committed('g')).to.deep.equal({ 't-0': 1 });
  });
});

describe('cleanup by a group coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('removes all offsets of a deleted topic @extended', async () => {
    node = await GroupNode.start();
    const gone = await node.createTopic('gone');
    for (let count = 0; count < 2_500; count++) void node.commit(`g${count}`, count + 1, 'gone');
    await settle(node, node.commit('g0', 9));
    node.change({ type: 'removeTopic', topicId: gone });
    await node.clock.advance(100);
    expect(node.groups.list().groups.map(({ groupId }) => groupId)).to.deep.equal(['g0']);
    expect(node.committed('g0')).to.deep.equal({ 't-0': 9 });
  });

  it('is retried if it fails, and keeps offsets of a new topic with the same name', async () => {
    node = await GroupNode.start({ replicas: [1, 2, 3], isr: [1, 2] });
    const first = await node.createTopic('gone');
    void node.commit('g', 5, 'gone');
    await node.clock.advance(0);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    node.change({ type: 'removeTopic', topicId: first });
    await node.createTopic('gone');
    expect(node.committed('g'), 'the new topic has no record 5').to.deep.equal({});
    // The ISR is large enough again but does not include the slow replica, so the commit can only wait.
    node.decide({ isr: [1, 3] });
    await node.clock.advance(2_000);
    const taken = node.commit('g', 1, 'gone').response;
    await node.clock.advance(6_000);
    expect(await taken).to.deep.include({ error: 'COORDINATOR_NOT_AVAILABLE' });
    expect(node.offsets.log.nextOffset, 'the commit, its tombstone, and the second commit').to.equal(3);
  });

  it('succeeds even if the disk was full and the topic was recreated meanwhile', async () => {
    node = await GroupNode.start();
    const first = await node.createTopic('gone');
    await settle(node, node.commit('g', 500, 'gone'));
    await settle(node, node.commit('h', 6, 't'));
    node.disk.inject({ operation: 'write', path: (path) => path.includes('__consumer'), error: 'ENOSPC' });
    node.change({ type: 'removeTopic', topicId: first });
    await node.createTopic('gone');
    await node.clock.advance(5_000);
    expect(node.diskFullCount).to.equal(1);
    expect(node.committed('g'), 'the new topic has no record 500').to.deep.equal({});
    await settle(node, node.commit('g', 1, 'gone'));
    await node.restart();
    expect([node.committed('g'), node.committed('h')]).to.deep.equal([{ 'gone-0': 1 }, { 't-0': 6 }]);
  });

  it('removes the offsets of topics that were deleted while there was no coordinator', async () => {
    node = await GroupNode.start();
    const gone = await node.createTopic('gone');
    await settle(node, node.commit('g', 5, 'gone'));
    await settle(node, node.commit('g', 6, 't'));
    await node.close();
    node.change({ type: 'removeTopic', topicId: gone });
    await node.open();
    await node.clock.advance(10);
    expect(node.committed('g')).to.deep.equal({ 't-0': 6 });
  });

  it('splits the tombstones of a deleted topic into batches by max.message.bytes', async () => {
    node = await GroupNode.start({ configs: { 'max.message.bytes': '400' } });
    const first = await node.createTopic('gone', { partitions: 20 });
    for (let at = 0; at < 20; at++) await settle(node, node.commit('g', at + 1, 'gone', at));
    node.change({ type: 'removeTopic', topicId: first });
    await node.createTopic('gone');
    await node.clock.advance(5_000);
    expect(node.committed('g')).to.deep.equal({});
    await settle(node, node.commit('g', 1, 'gone'));
    expect(node.committed('g')).to.deep.equal({ 'gone-0': 1 });
    expect(node.errors).to.deep.equal([]);
  });

  it('splits the tombstones of expired offsets into batches by max.message.bytes', async () => {
    node = await GroupNode.start({ configs: { 'max.message.bytes': '400' } });
    for (const groupId of ['large', 'other']) {
      for (let at = 0; at < 20; at++) await settle(node, node.commit(groupId, at + 1, `topic-${at}`));
    }
    await node.clock.advance(RETENTION_MS + 700_000);
    expect(node.groups.list().groups).to.deep.equal([]);
  });

  it('removes expired offsets at the next check', async () => {
    node = await GroupNode.start();
    await settle(node, node.commit('old', 1));
    await node.clock.advance(RETENTION_MS - 1_000);
    expect(node.committed('old')).to.deep.equal({ 't-0': 1 });
    await settle(node, node.commit('new', 2));
    await node.clock.advance(1_300_000);
    expect(node.committed('old')).to.deep.equal({});
    expect(node.groups.list().groups.map(({ groupId }) => groupId)).to.deep.equal(['new']);
    await node.restart();
    expect([node.committed('old'), node.committed('new')]).to.deep.equal([{}, { 't-0': 2 }]);
  });
});

describe('an overloaded or isolated group coordinator', () => {
  let node: GroupNode;
  afterEach(() => node.close());

  it('limits waiting requests and uncommitted bytes', async () => {
    node = await GroupNode.start(HELD);
    await node.close();
    node.decide({ isr: [1] });
    node.limits = { ...node.limits, maxWaitingRequests: 5, maxUncommittedBytes: 200 };
    await node.open();
    await node.clock.advance(10);
    node.decide({ isr: [1, 2] });
    for (const name of ['one', 'two']) join(node, 'g', name);
    const commits = [1, 2, 3, 4].map((offset) => seen(node.commit('h', offset)));
    await node.clock.advance(0);
    expect(commits.map(({ of }) => of)).to.deep.equal([
      undefined,
      undefined,
      undefined,
      'COORDINATOR_LOAD_IN_PROGRESS',
    ]);
    expect(node.groups.status.uncommittedBytes).to.be.within(200, 300);
    node.decide({ isr: [1] });
    await node.clock.advance(10);
    expect(node.groups.status).to.deep.include({ uncommittedBytes: 0, waitingRequests: 2 });
  });

  it('rejects a record above max.message.bytes', async () => {
    node = await GroupNode.start({ configs: { 'max.message.bytes': '400' } });
    const response = await node.clock.settle(node.commit('g'.repeat(500), 1).response);
    expect(response).to.deep.include({ error: 'INVALID_REQUEST' });
    expect((response as { message: string }).message).to.contain(
      'max.message.bytes of __consumer_offsets (400)',
    );
    expect(node.offsets.log.nextOffset).to.equal(0);
  });

  it('rejects all requests without contact to the controllers, because another broker may coordinate', async () => {
    node = await GroupNode.start();
    await settle(node, node.commit('g', 1));
    node.isIsolated = true;
    expect(node.committed('g')).to.equal('COORDINATOR_NOT_AVAILABLE');
    expect(await node.clock.settle(node.commit('g', 2).response)).to.deep.include({
      error: 'COORDINATOR_NOT_AVAILABLE',
    });
    node.isIsolated = false;
    expect(node.committed('g')).to.deep.equal({ 't-0': 1 });
  });

  /** A member with an assignment. Returns a function that sends a heartbeat and returns the result. */
  async function member(instanceId: string): Promise<() => Promise<string>> {
    const joined = await node.clock.settle(join(node, 'g', instanceId).response);
    if (!joined.ok) throw new Error(joined.message);
    const { memberId, generation } = joined;
    const who = { groupId: 'g' as GroupId, memberId, instanceId: instanceId as InstanceId, generation };
    const assignments = new Map([[memberId, new Uint8Array(1)]]);
    const chosen = { protocolType: undefined, protocol: undefined };
    const synced = node.groups.send<'sync'>({ ...who, ...chosen, type: 'sync', assignments });
    expect(await node.clock.settle(synced.response)).to.deep.include({ ok: true });
    return async () => {
      const response = await node.clock.settle(
        node.groups.send<'heartbeat'>({ ...who, type: 'heartbeat' }).response,
      );
      return response.ok ? 'ok' : response.error;
    };
  }

  it('does not expire members that it could not hear while it was isolated', async () => {
    node = await GroupNode.start();
    const heartbeat = await member('one');
    await node.clock.advance(9_000);
    node.isIsolated = true;
    for (let seconds = 0; seconds < 60; seconds++) {
      await node.clock.advance(1_000);
      expect(await heartbeat()).to.equal('COORDINATOR_NOT_AVAILABLE');
    }
    node.isIsolated = false;
    await node.clock.advance(9_000);
    expect(await heartbeat()).to.equal('ok');
    await node.clock.advance(9_000);
    expect(await heartbeat()).to.equal('ok');
    await node.clock.advance(12_000);
    expect(await heartbeat(), 'a member that is silent afterwards expires').to.equal('UNKNOWN_MEMBER_ID');
  });

  it('does not expire members after a short isolation just before their deadline', async () => {
    node = await GroupNode.start();
    const heartbeat = await member('one');
    await node.clock.advance(9_000);
    node.isIsolated = true;
    expect(await heartbeat()).to.equal('COORDINATOR_NOT_AVAILABLE');
    await node.clock.advance(950);
    node.isIsolated = false;
    await node.clock.advance(1_000);
    expect(await heartbeat()).to.equal('ok');
  });

  it('fails requests that wait for a rebalance when it becomes isolated', async () => {
    node = await GroupNode.start();
    const waiting = join(node, 'g', 'one');
    node.isIsolated = true;
    expect(node.committed('g')).to.equal('COORDINATOR_NOT_AVAILABLE');
    await node.clock.advance(1);
    expect(node.groups.status.waitingRequests).to.equal(0);
    expect(await waiting.response).to.deep.include({ error: 'COORDINATOR_NOT_AVAILABLE' });
  });

  it('accepts heartbeats even if too many other requests wait', async () => {
    node = await GroupNode.start();
    const heartbeat = await member('one');
    await node.close();
    node.limits = { ...node.limits, maxWaitingRequests: 2 };
    await node.open();
    await node.clock.advance(10);
    for (const name of ['two', 'three']) void join(node, 'other', name);
    expect(await join(node, 'other', 'four').response).to.deep.include({
      error: 'COORDINATOR_LOAD_IN_PROGRESS',
    });
    expect(await heartbeat()).to.equal('ok');
  });
});

/** Waits for a commit that must succeed. */
async function settle(node: GroupNode, pending: PendingGroupResponse<'commitOffsets'>): Promise<void> {
  const response = await node.clock.settle(pending.response);
  expect(response).to.deep.include({ ok: true });
}
