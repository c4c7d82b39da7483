// What may change while an append waits for a preparation, and the order of the appends that wait.

import { expect } from 'chai';
import {
  encodeUtf8,
  failure,
  type BrokerId,
  type Failure,
  type Offset,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { BatchBuilder, JOB_ID_HEADER, RecordCursor, rewriteBatch, type BuildOptions } from '@tidemark/record';
import { JOB_ID_CLAIM_LOST, type Partition, type ProduceOutcome } from '@tidemark/replica';
import { batch, codecs, from, ReplicaNode } from './replica-node.ts';

const TRANSACTION = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true };
const DELAY = { 'tidemark.delay.ms': '1000' };
const JOB = { [JOB_ID_HEADER]: 'a' };
const REJECTED = failure('POLICY_VIOLATION');

function records(headers: readonly Record<string, string>[], options: BuildOptions = {}): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128 });
  for (const [at, each] of headers.entries()) {
    const list = Object.entries(each).map(([key, value]) => ({ key, value: encodeUtf8(value) }));
    builder.append(1_800_000_000_000, null, Uint8Array.of(at), list);
  }
  return builder.build(options).slice();
}

const outcomeOf = ({ failure: failed, receipt }: ProduceOutcome): string | number =>
  failed?.error ?? receipt!.baseOffset;

describe('the write path', () => {
  let node: ReplicaNode;
  let topicId: TopicId;
  /** The features respond when the test says so. */
  let waits: { readonly name: string; readonly end: () => void }[];
  let claim: { duplicates: number[]; error: Failure | undefined; releases: number };

  beforeEach(async () => {
    node = await ReplicaNode.start();
    topicId = await node.createTopic('t', {
      replicas: [1, 2],
      isr: [1],
      configs: { 'min.insync.replicas': '1' },
    });
    waits = [];
    claim = { duplicates: [], error: undefined, releases: 0 };
    const wait = (name: string) =>
      new Promise<undefined>((resolve) => waits.push({ name, end: () => resolve(undefined) }));
    const { jobIds, schedules, transactions } = node.features;
    transactions.join = () => wait('join');
    schedules.count = (_partition, _first, count) => (count > 0 ? wait('count') : undefined);
    jobIds.claimant = () => ({
      acquire: async () => {
        await wait('claim');
        claim.error = undefined;
        return { duplicates: claim.duplicates, check: () => claim.error };
      },
      release: () => (claim.releases += 1),
    });
  });
  afterEach(() => node.close());

  const partition = (): Partition => node.replicas.partition('t', 0 as PartitionIndex)!;
  const configure = (name: string, value: string): void =>
    node.change({ type: 'topicConfig', topicId, name, value });
  const elect = async (leader: number): Promise<void> => {
    node.change({
      type: 'partitionChange',
      topicId,
      partition: 0 as PartitionIndex,
      leader: leader as BrokerId,
    });
    await node.clock.advance(10);
  };
  const endWait = async (name: string): Promise<void> => {
    await node.clock.advance(1);
    expect(waits[0]?.name).to.equal(name);
    waits.shift()!.end();
    await node.clock.advance(1);
  };
  const settled = async (...sent: Promise<ProduceOutcome>[]) =>
    (await node.clock.settle(Promise.all(sent))).map(outcomeOf);

  const changes: Record<string, readonly [change: () => unknown, error: string]> = {
    'another broker leads': [() => elect(2), 'NOT_LEADER_OR_FOLLOWER'],
    'another broker has led': [() => elect(2).then(() => elect(1)), 'NOT_LEADER_OR_FOLLOWER'],
    'the topic was created again': [
      () => {
        node.change({ type: 'removeTopic', topicId });
        return node.createTopic('t');
      },
      'UNKNOWN_TOPIC_OR_PARTITION',
    ],
    'too few replicas are in sync': [() => configure('min.insync.replicas', '2'), 'NOT_ENOUGH_REPLICAS'],
    'the topic is read-only': [() => configure('access.mode', 'read-only'), 'POLICY_VIOLATION'],
    'the storage is used up': [
      () => (node.features.storage.checkStorage = () => REJECTED),
      'POLICY_VIOLATION',
    ],
    'the backlog is full': [() => (node.features.backlog.check = () => REJECTED), 'POLICY_VIOLATION'],
  };
  for (const [name, bytes] of [
    ['claim', () => records([JOB])],
    ['count', () => records([DELAY])],
    ['join', () => records([{}], TRANSACTION)],
  ] as const) {
    for (const [what, [change, error]] of Object.entries(changes)) {
      it(`appends nothing if after the ${name} ${what}`, async () => {
        const sent = node.beginTransactional('t', bytes());
        await node.clock.advance(1);
        await change();
        await endWait(name);
        expect(await settled(sent)).to.deep.equal([error]);
        expect(partition().log.nextOffset).to.equal(0);
        expect(claim.releases).to.equal(name === 'claim' ? 1 : 0);
      });
    }
  }

  it('appends a plain batch during the call', async () => {
    const sent = node.begin('t', batch('a'));
    expect(partition().log.nextOffset).to.equal(1);
    await settled(sent);
  });

  it('checks the limit of scheduled records again after a join', async () => {
    const sent = node.beginTransactional('t', records([DELAY], TRANSACTION));
    await endWait('count');
    node.features.schedules.check = () => REJECTED;
    await endWait('join');
    expect(await settled(sent)).to.deep.equal(['POLICY_VIOLATION']);
  });

  it('does not share a join of an earlier leadership', async () => {
    const early = node.beginTransactional('t', records([{}], TRANSACTION));
    await elect(2).then(() => elect(1));
    const retry = node.beginTransactional('t', records([{}], TRANSACTION));
    await endWait('join');
    expect(partition().log.nextOffset).to.equal(0);
    await endWait('join');
    expect(await settled(early, retry)).to.deep.equal(['NOT_LEADER_OR_FOLLOWER', 0]);
  });

  it('claims and joins again if the claim was lost during the join, and keeps the order of the producer', async () => {
    const sent = [JOB, {}].map((headers, baseSequence) =>
      node.beginTransactional('t', records([headers], { ...TRANSACTION, baseSequence })),
    );
    await endWait('claim');
    claim.error = JOB_ID_CLAIM_LOST;
    await endWait('join');
    const other = node.begin('t', batch('of another producer'));
    await endWait('claim');
    expect(claim.releases).to.equal(0);
    await endWait('join');
    expect(await settled(...sent, other)).to.deep.equal([1, 2, 0]);
    expect([waits, claim.releases]).to.deep.equal([[], 1]);
  });

  it('lets the next request of a producer continue after a rejected one', async () => {
    node.features.jobIds.checkIds = () => REJECTED;
    expect(await settled(node.begin('t', records([JOB])), node.begin('t', batch('a')))).to.deep.equal([
      'POLICY_VIOLATION',
      0,
    ]);
    const last = node.begin('t', batch('b'));
    expect(partition().log.nextOffset, 'nothing waits any more').to.equal(2);
    await settled(last);
  });

  it('drops the duplicate jobs whatever base offset the client has sent', async () => {
    const bytes = records([JOB, JOB, {}]);
    rewriteBatch(bytes, 0, 1 as Offset, partition().leaderEpoch);
    claim.duplicates = [1];
    const sent = node.begin('t', bytes);
    await endWait('claim');
    expect((await node.clock.settle(sent)).receipt?.duplicateJobs).to.deep.equal([1]);
    const cursor = new RecordCursor({ codecs });
    cursor.load((await node.clock.settle(node.poll([from('t')], 0))).outcomes[0]!.parts[0]!);
    const offsets = [];
    while (cursor.next()) offsets.push(cursor.offset);
    expect(offsets).to.deep.equal([0, 2]);
  });
});
