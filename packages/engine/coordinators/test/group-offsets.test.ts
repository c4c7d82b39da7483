// Offset handling of a coordinator outside the group state machine: recreated topics, groups and commits of
// any size, and consumers without membership.
import type { Offset, PartitionIndex, TopicId } from '@tidemark/core';
import { encodeGroupRecord, NO_GENERATION, NO_MEMBER_ID, type GroupId } from '@tidemark/group';
import { BatchBuilder, validateBatches, type Codecs } from '@tidemark/record';
import { expect } from 'chai';
import { GroupNode, RETENTION_MS, seen } from './group-node.ts';

const groupId = 'g' as GroupId;
const gone = (partition = 0, topicId?: TopicId) => ({
  topic: 'gone',
  topicId,
  partition: partition as PartitionIndex,
});

describe('offsets of a recreated topic', () => {
  let node: GroupNode;
  let first: TopicId;
  let second: TopicId;
  afterEach(() => node.close());

  async function createAgain(whileAway: boolean): Promise<void> {
    node = await GroupNode.start();
    first = await node.createTopic('gone');
    await acknowledged(node.commit('g', 100, 'gone'));
    await acknowledged(node.commit('g', 6, 't'));
    if (whileAway) await node.close();
    node.change({ type: 'removeTopic', topicId: first });
    second = await node.createTopic('gone');
    if (whileAway) await node.open();
    await node.clock.advance(10);
  }

  async function acknowledged({ response: result }: ReturnType<GroupNode['commit']>): Promise<void> {
    const response = await node.clock.settle(result);
    if (!response.ok) throw new Error(response.message);
    expect(response.partitions.map(({ outcome }) => outcome)).to.deep.equal([{ ok: true }]);
  }

  for (const [when, whileAway] of [
    ['with an active coordinator', false],
    ['without an active coordinator', true],
  ] as const) {
    it(`do not include those of the deleted topic, ${when}`, async () => {
      await createAgain(whileAway);
      expect(node.committed('g')).to.deep.equal({ 't-0': 6 });
      await acknowledged(node.commit('g', 1, 'gone', 0, second));
      await node.restart();
      expect(node.committed('g')).to.deep.equal({ 't-0': 6, 'gone-0': 1 });
    });
  }

  it('are rejected with the old topic id, but other offsets of the request are accepted', async () => {
    await createAgain(false);
    const defaults = { leaderEpoch: -1, metadata: '' };
    const { response: result } = node.groups.send<'commitOffsets'>({
      type: 'commitOffsets',
      groupId,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: [
        { ...gone(0, first), ...defaults, offset: 101 },
        { topic: 't', partition: 1 as PartitionIndex, ...defaults, offset: 7 },
        { ...gone(9, second), ...defaults, offset: 1 },
      ],
    });
    const response = await node.clock.settle(result);
    if (!response.ok) throw new Error(response.message);
    const outcomes = response.partitions.map(({ outcome }) => (outcome.ok ? 'ok' : outcome.error));
    expect(outcomes).to.deep.equal(['UNKNOWN_TOPIC_ID', 'ok', 'UNKNOWN_TOPIC_OR_PARTITION']);
    expect(node.committed('g')).to.deep.equal({ 't-0': 6, 't-1': 7 });
  });

  it('can be fetched by id or name, and an unknown id is an error', async () => {
    await createAgain(false);
    await acknowledged(node.commit('g', 1, 'gone'));
    const fetched = node.groups.fetchOffsets(groupId, [
      gone(0, second),
      gone(0, first),
      { ...gone(0, second), topic: '' },
      gone(),
    ]);
    if (!fetched.ok) throw new Error(fetched.message);
    const reported = fetched.offsets.map(({ committed, rejection }) => rejection?.error ?? committed?.offset);
    expect(reported).to.deep.equal([1, 'UNKNOWN_TOPIC_ID', 1, 1]);
  });
});

describe('offsets that were stored without a topic id', () => {
  it('belong to the topic of that name and are removed with it', async () => {
    const node = await GroupNode.start();
    const first = await node.createTopic('gone');
    const value = { offset: 5, leaderEpoch: -1, metadata: '', commitTimestampMs: node.clock.wallMs() };
    const { key, value: bytes } = encodeGroupRecord({ type: 'offset', groupId, ...gone(), value });
    const builder = new BatchBuilder({ capacityBytes: 256 });
    builder.append(value.commitTimestampMs, key, bytes);
    const batch = builder.build().slice();
    const valid = validateBatches(batch, { maxBatchBytes: 9e6, maxInflatedBytes: 9e6, codecs: {} as Codecs });
    if (!valid.ok) throw new Error(valid.message);
    node.offsets.append(batch, valid.batches);
    await node.restart();
    expect(node.committed('g')).to.deep.equal({ 'gone-0': 5 });
    node.change({ type: 'removeTopic', topicId: first });
    await node.createTopic('gone');
    await node.clock.advance(10);
    expect(node.committed('g')).to.deep.equal({});
    await node.close();
  });
});

describe('a group with more offsets than fit in a batch', () => {
  const COUNT = 300;
  let node: GroupNode;
  afterEach(() => node.close());

  async function commitAll(): Promise<void> {
    node = await GroupNode.start({ configs: { 'max.message.bytes': '2000' } });
    await node.createTopic('gone', { partitions: COUNT });
    const { response: result } = node.groups.send<'commitOffsets'>({
      type: 'commitOffsets',
      groupId,
      memberId: NO_MEMBER_ID,
      instanceId: undefined,
      generation: NO_GENERATION,
      offsets: Array.from({ length: COUNT }, (_, at) => ({
        ...gone(at),
        offset: at,
        leaderEpoch: -1,
        metadata: '',
      })),
    });
    const response = await node.clock.settle(result);
    if (!response.ok) throw new Error(response.message);
    expect(response.partitions.map(({ partition }) => partition)).to.deep.equal([...Array(COUNT).keys()]);
  }

  const remove = () => node.groups.send<'deleteGroup'>({ type: 'deleteGroup', groupId }).response;
  const countOf = (): number | string => {
    const fetched = node.groups.fetchOffsets(groupId, undefined);
    return fetched.ok ? fetched.offsets.length : fetched.error;
  };

  it('commits them in one request @extended', async () => {
    await commitAll();
    expect(countOf()).to.equal(COUNT);
    await node.restart();
    expect(countOf()).to.equal(COUNT);
  });

  it('is never visible as partly deleted @extended', async () => {
    await commitAll();
    const removed = remove();
    expect(countOf()).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    const late = seen(node.commit('g', 1));
    await node.clock.advance(0);
    expect(late.of).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
    expect(await node.clock.settle(removed)).to.deep.equal({ ok: true });
    expect(node.groups.list().groups).to.deep.equal([]);
    await node.restart();
    expect(node.groups.list().groups).to.deep.equal([]);
    expect(node.errors).to.deep.equal([]);
  });

  it('can be deleted again after a crash during the deletion @extended', async () => {
    await commitAll();
    const before = node.offsets.highWatermark;
    void remove();
    while (node.offsets.highWatermark < before + 50) await node.clock.advance(0.1);
    node = await GroupNode.afterCrash(node, 'nothing');
    expect(countOf()).to.be.within(1, COUNT - 1);
    expect(await node.clock.settle(remove())).to.deep.equal({ ok: true });
    expect(node.groups.list().groups).to.deep.equal([]);
  });

  it('can have its offsets deleted in one request @extended', async () => {
    await commitAll();
    const partitions = Array.from({ length: COUNT - 1 }, (_, at) => gone(at));
    const { response } = node.groups.send<'deleteOffsets'>({ type: 'deleteOffsets', groupId, partitions });
    expect(await node.clock.settle(response)).to.deep.include({ ok: true });
    expect(countOf()).to.equal(1);
  });
});

describe('offsets of a consumer without group membership', () => {
  it('are kept while it refreshes them, even if the coordinator changes, and expire afterwards @extended', async () => {
    const node = await GroupNode.start();
    await node.clock.settle(node.commit('g', 5).response);
    await node.clock.settle(node.commit('other', 6).response);
    const partitions = [{ topic: 't', partition: 0 as PartitionIndex }];
    const written = (): Offset => node.offsets.log.nextOffset;
    const writtenBefore = written();
    const intervalMs = node.groups.offsetRefreshIntervalMs;
    for (let passedMs = 0; passedMs < 3 * RETENTION_MS; passedMs += intervalMs) {
      await node.clock.advance(intervalMs);
      await node.clock.settle(
        node.groups.send<'refreshOffsets'>({ type: 'refreshOffsets', groupId, partitions }).response,
      );
      if (passedMs === 30 * intervalMs) await node.restart();
    }
    expect(node.committed('g')).to.deep.equal({ 't-0': 5 });
    expect(node.committed('other')).to.deep.equal({});
    // Four refreshes per retention period, plus the two tombstones of the other group.
    expect(written() - writtenBefore).to.be.within(4, 14);
    await node.clock.advance(1.5 * RETENTION_MS);
    expect(node.committed('g')).to.deep.equal({});
    await node.close();
  });
});
