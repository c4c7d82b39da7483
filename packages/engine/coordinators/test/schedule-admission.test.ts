// A scheduled record is either rejected, or stays in the log until `__schedules` has it.

import { expect } from 'chai';
import {
  deliveryOutcome,
  ScheduleForwarder,
  type ScheduleCallRequest,
  type ScheduleClient,
} from '@tidemark/coordinators';
import {
  encodeUtf8,
  failure,
  type Failure,
  type Offset,
  type PartitionIndex,
  type ProducerEpoch,
  type ProducerId,
} from '@tidemark/core';
import { BatchBuilder, type BuildOptions } from '@tidemark/record';
import type { Partition, ProduceOutcome } from '@tidemark/replica';
import { at, batch, codecs, ReplicaNode } from '../../replica/test/replica-node.ts';

const LIMIT = 3;
const DELAY_MS = 1_000;
const UNAVAILABLE = failure('COORDINATOR_NOT_AVAILABLE', '__schedules-0 has no leader');
const PRODUCER = { producerId: 7 as ProducerId, producerEpoch: 0 as ProducerEpoch };

/** A broker with a coordinator that only collects offsets. */
class ForwardingNode extends ReplicaNode {
  forwarder!: ScheduleForwarder;
  waiting: number[] = [];
  lastDueMs: number | undefined;
  creationError: Failure | undefined;
  coordinatorError: Failure | undefined;
  readonly #owners: string[] = [];
  #accepted = { leaderEpoch: -1, offset: -1 };

  protected override beforeStart(): void {
    const send = async (
      _call: string,
      { records, owners = [] }: ScheduleCallRequest<'accept'>,
    ): Promise<unknown> => {
      await new Promise<void>((resolve) => void this.clock.setTimer(5, resolve));
      if (this.coordinatorError !== undefined) return this.coordinatorError;
      this.waiting.push(...records.map(({ offset }) => offset));
      this.lastDueMs = records.at(-1)?.dueMs ?? this.lastDueMs;
      this.#accepted = records.at(-1)?.source ?? this.#accepted;
      this.#owners.push(...owners.filter((owner) => owner !== undefined));
      const ownerCounts = this.#owners.map((owner) => ({
        owner,
        count: this.#owners.filter((each) => each === owner).length,
      }));
      return { accepted: this.#accepted, waitingCount: this.waiting.length, ownerCounts };
    };
    this.forwarder = new ScheduleForwarder({
      clock: this.clock,
      codecs,
      maxWaitingRecords: LIMIT,
      maxOwnedRecords: 1,
      schedules: {
        send: send as ScheduleClient['send'],
        ensureTopic: () => Promise.resolve(this.creationError),
      },
      onError: () => undefined,
      onFatal: (cause) => {
        throw cause;
      },
    });
    this.replicas.followLeaderships(this.forwarder);
    this.features.schedules.count = (...all) => this.forwarder.count(...all);
    this.features.schedules.check = (...all) => this.forwarder.check(...all);
    this.replicas.floors.add(this.forwarder);
  }
}

describe('a scheduled record', () => {
  let node: ForwardingNode;
  beforeEach(async () => {
    node = new ForwardingNode();
    await node.open();
    await node.createTopic('t', { configs: { 'retention.ms': '1000' } });
  });
  afterEach(() => node.close());

  const partition = (): Partition => node.replicas.partition('t', 0 as PartitionIndex)!;
  const outcomeOf = ({ failure: failed, receipt }: ProduceOutcome): string | number =>
    failed?.error ?? receipt!.baseOffset;
  const send = async (bytes: Uint8Array): Promise<string | number> =>
    outcomeOf(await node.produce('t', bytes));

  /** `kinds` has an S for each scheduled record, and a dash for each other one. */
  function records(kinds: string, options: BuildOptions = {}): Uint8Array {
    const builder = new BatchBuilder({ capacityBytes: 100 });
    const delay = { key: 'tidemark.delay.ms', value: encodeUtf8(`${DELAY_MS}`) };
    for (const kind of kinds) builder.append(node.clock.wallMs(), null, null, kind === 'S' ? [delay] : []);
    return builder.build(options);
  }

  it('is rejected at the limit, and accepted as soon as there is capacity', async () => {
    expect(await send(records('SS'))).to.equal(0);
    await node.clock.advance(100);
    const { failure: rejected } = await node.produce('t', records('SS'));
    expect(rejected?.error).to.equal('POLICY_VIOLATION');
    expect(rejected?.message).to.contain('2 scheduled records wait for t-0').and.to.contain('partition is 3');
    expect([await send(records('S')), await send(batch('now'))]).to.deep.equal([2, 3]);
    await node.clock.advance(100);
    expect(await send(records('S'))).to.equal('POLICY_VIOLATION');
    node.waiting.shift();
    expect(await send(records('S'))).to.equal(4);
  });

  it('is rejected at the limit of its user, which leaves capacity for others', async () => {
    const sendAs = async (principal: string): Promise<string | undefined> => {
      const partitions = [{ address: at('t'), currentLeaderEpoch: undefined, bytes: records('S') }];
      const { outcomes } = node.producePath.produce({
        acks: 'all',
        timeoutMs: 30_000,
        partitions,
        principal,
      });
      const [outcome] = await node.clock.settle(Promise.resolve(outcomes));
      await node.clock.advance(100);
      return outcome!.failure?.message;
    };
    expect(await sendAs('User:ann')).to.equal(undefined);
    expect(await sendAs('User:ann')).to.match(/1 scheduled records of User:ann wait for t-0.*per user is 1/);
    expect([await sendAs('User:ANONYMOUS'), await sendAs('User:ANONYMOUS')]).to.deep.equal([
      undefined,
      undefined,
    ]);
    expect(await sendAs('User:bob')).to.contain('per partition is 3');
  });

  it('is not rejected if its producer repeats it', async () => {
    const sent = (): Uint8Array => records('SSS', { ...PRODUCER, baseSequence: 0 });
    expect(await send(sent())).to.equal(0);
    await node.clock.advance(100);
    expect((await node.produce('t', sent())).receipt).to.include({ baseOffset: 0, duplicate: true });
  });

  it('is rejected if __schedules cannot be created', async () => {
    node.creationError = failure('POLICY_VIOLATION', 'it needs 3 brokers');
    const { failure: rejected } = await node.produce('t', records('S'));
    expect(rejected).to.include({ error: 'POLICY_VIOLATION' });
    expect(rejected?.message).to.contain('it needs 3 brokers');
    node.creationError = failure('COORDINATOR_NOT_AVAILABLE');
    expect(await send(records('S')), 'retriable').to.equal('NOT_ENOUGH_REPLICAS');
    node.creationError = undefined;
    expect(await send(records('S'))).to.equal(0);
  });

  it('is not overtaken by records of its producer while the leader counts, and does not delay others', async () => {
    const sent = [records('S'), batch('after it'), records('-', { ...PRODUCER, baseSequence: 0 })];
    const outcomes = await node.clock.settle(Promise.all(sent.map((bytes) => node.begin('t', bytes))));
    expect(outcomes.map(outcomeOf)).to.deep.equal([1, 2, 0]);
  });

  it('is accepted up to the limit while __schedules is unavailable, and outlasts retention and a restart', async () => {
    node.coordinatorError = UNAVAILABLE;
    expect([await send(records('SSS')), await send(records('S'))]).to.deep.equal([
      0,
      'THROTTLING_QUOTA_EXCEEDED',
    ]);
    await node.clock.advance(400_000);
    await node.close();
    await node.open();
    await node.clock.advance(400_000);
    expect(partition().log.logStartOffset).to.equal(0);
    node.coordinatorError = undefined;
    await node.clock.advance(400_000);
    expect(node.waiting).to.deep.equal([0, 1, 2]);
    expect(partition().log.logStartOffset).to.equal(3);
  });

  describe('in an open transaction', () => {
    /**
     * Offset 0 is accepted. The control record at 1 is below the last stable offset, and stands for the
     * record at 2.
     */
    beforeEach(async () => {
      node.coordinatorError = UNAVAILABLE;
      await send(records('S'));
      const mixed = records('S-', { ...PRODUCER, baseSequence: 0, isTransactional: true });
      await node.clock.settle(node.beginTransactional('t', mixed));
      node.coordinatorError = undefined;
      await node.clock.advance(2_000);
    });
    const end = async (committed: boolean): Promise<void> => {
      partition().appendMarker({ ...PRODUCER, coordinatorEpoch: 0, transactionVersion: 0, committed });
      await node.clock.advance(100);
    };

    it('is held, without delaying requests about earlier records', async () => {
      expect(node.replicas.floors.of(partition(), 'retention')?.offset).to.equal(1);
      const accepted = (endOffset: number) =>
        node.clock.settle(node.forwarder.accepted(partition(), endOffset as Offset, 100));
      expect(await accepted(partition().lastStableOffset)).to.equal(undefined);
      expect(await accepted(3)).to.include({ error: 'OFFSET_NOT_AVAILABLE' });
      await end(true);
      expect([node.waiting, node.replicas.floors.of(partition(), 'retention')]).to.deep.equal([
        [0, 2],
        undefined,
      ]);
    });

    it('is not called delivered after an abort, nor when the log can no longer show it', async () => {
      await end(false);
      const outcome = (offset: number) =>
        node.clock.settle(deliveryOutcome(partition().log, offset as Offset));
      expect([await outcome(0), await outcome(2)]).to.deep.equal([
        { result: 'ALREADY_DELIVERED' },
        { result: 'NOT_FOUND' },
      ]);
      await node.clock.advance(400_000);
      expect(await outcome(2)).to.deep.equal({ result: 'NOT_WAITING' });
    });

    it('waits from the commit, even if the marker cannot be read at first', async () => {
      const { log } = partition();
      const read = log.read.bind(log);
      log.read = () => Promise.resolve(failure('KAFKA_STORAGE_ERROR', 'the disk is busy'));
      const committedMs = node.clock.wallMs();
      await end(true);
      log.read = read;
      await node.clock.advance(2_000);
      expect(node.lastDueMs).to.equal(committedMs + DELAY_MS);
    });

    it('is released when the transaction is aborted', async () => {
      await end(false);
      expect([node.waiting, node.replicas.floors.of(partition(), 'retention')]).to.deep.equal([
        [0],
        undefined,
      ]);
    });
  });
});
