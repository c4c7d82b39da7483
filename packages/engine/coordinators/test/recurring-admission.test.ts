import { expect } from 'chai';
import type { Owner } from '@tidemark/codec';
import {
  defaultCoordinatorLimits,
  ScheduleCoordinator,
  schedulesTopicSettings,
  StateMemory,
} from '@tidemark/coordinators';
import {
  encodeUtf8,
  failure,
  isFailure,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerId,
  SCHEDULES_TOPIC,
  type TopicIdPartition,
} from '@tidemark/core';
import type { RecordHeader } from '@tidemark/record';
import { InternalProducer } from '@tidemark/replica';
import { encodePayload } from '@tidemark/schedule';
import { codecs, config, ReplicaNode, SELF } from '../../replica/test/replica-node.ts';
import { TestPolicy } from './test-policy.ts';

const ANN: Owner = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };
const partition = 0 as PartitionIndex;

class DeliveringNode extends ReplicaNode {
  coordinator!: ScheduleCoordinator;
  readonly policy = new TestPolicy();
  readonly logged: string[] = [];

  protected override beforeStart(): void {
    const { clock, replicas } = this;
    const image = (): ReplicaNode['image'] => this.image;
    const producer = new InternalProducer({
      self: SELF,
      clock,
      replicas,
      image,
      readBarrier: () => Promise.resolve(),
      requests: { call: () => Promise.resolve(failure('NETWORK_EXCEPTION')), serve: () => undefined },
    });
    producer.usePolicy(this.policy);
    this.coordinator = new ScheduleCoordinator({
      self: SELF,
      clock,
      codecs,
      image,
      producer,
      limits: defaultCoordinatorLimits,
      memory: new StateMemory({
        self: SELF,
        clock: this.clock,
        image: () => this.replicas.image,
        capacityBytes: Infinity,
      }),
      commitTimeout: { ms: 5_000, setting: 'offsets.commit.timeout.ms' },
      settings: { aheadMs: 20, maxDeliveryBytes: 262_144, maxDeliveryRecords: 1_000 },
      currentImage: () => Promise.resolve(this.replicas.image),
      cleaningMs: 600_000,
      newProducerId: () => Promise.resolve(7 as ProducerId),
      onPaused: ({ error }, message) => this.logged.push(`${message}: ${error}`),
      onError: (cause, doing) => this.errors.push(`${doing}: ${String(cause)}`),
      onFatal: (cause) => {
        throw cause;
      },
    });
    this.coordinator.follow(replicas);
  }
}

describe('the delivery of a recurring record', () => {
  let node: DeliveringNode;
  let destination: TopicIdPartition;
  beforeEach(async () => {
    node = new DeliveringNode();
    await node.open();
    await node.createTopic(SCHEDULES_TOPIC, { configs: schedulesTopicSettings(config).configs });
    destination = { topicId: await node.createTopic('t'), partition };
    // With a fraction of a millisecond, a retry could fall just behind the next time, and serve that, too.
    await node.clock.advance(Math.ceil(node.clock.monotonicMs()) - node.clock.monotonicMs());
    // Half a second after a time of the records.
    await node.clock.advance(1_500 - (node.clock.wallMs() % 1_000));
  });
  afterEach(async () => {
    await node.clock.settle(node.coordinator.close());
    await node.close();
    expect(node.errors).to.deep.equal([]);
  });

  const payloadOf = (headers: readonly RecordHeader[] = []): Uint8Array =>
    encodePayload({ key: null, value: new Uint8Array(1_000), headers });

  async function everySecond(name: string, owner: Owner | undefined, payload = payloadOf()): Promise<void> {
    const request = { destination, name, expression: '* * * * * ?', timeZone: 'UTC', payload, owner };
    expect(isFailure(await node.clock.settle(node.coordinator.respond('repeat', request)))).to.equal(false);
  }

  async function schedule(delayMs: number): Promise<void> {
    const sentAtMs = node.clock.wallMs();
    const source = { offset: 0 as Offset, leaderEpoch: 0 as LeaderEpoch };
    const records = [
      { offset: source.offset, source, isDelay: false, dueMs: sentAtMs + delayMs, payload: payloadOf() },
    ];
    await node.clock.settle(
      node.coordinator.respond('accept', { destination, sentAtMs, records, owners: [ANN.principal] }),
    );
  }

  async function deliveredIn(seconds: number): Promise<number> {
    const log = node.replicas.partition('t', partition)!;
    const before = log.highWatermark;
    await node.clock.advance(seconds * 1_000);
    return log.highWatermark - before;
  }

  async function reasons(): Promise<readonly (string | undefined)[] | undefined> {
    const listed = await node.coordinator.respond('listRecurring', { destination });
    return isFailure(listed) ? undefined : listed.records.map(({ pauseReason }) => pauseReason);
  }

  it('pauses while its owner may not write, unlike a scheduled record and one without an owner', async () => {
    await everySecond('owned', ANN);
    await everySecond('old', undefined);
    await schedule(4_000);
    expect(await deliveredIn(2)).to.equal(4);
    node.policy.denied = ['write t'];
    expect(await reasons()).to.deep.equal([
      'TOPIC_AUTHORIZATION_FAILED: User:ann may not write t',
      undefined,
    ]);
    expect(await deliveredIn(5)).to.equal(5 + 1);
    expect([...node.coordinator.pausedRecurring]).to.deep.equal([['TOPIC_AUTHORIZATION_FAILED', 1]]);
    expect(node.logged).to.deep.equal([
      'the recurring record owned of t-0 is paused: TOPIC_AUTHORIZATION_FAILED',
    ]);
    node.policy.denied = [];
    expect(await deliveredIn(2), 'one is for all missed times').to.equal(1 + 4);
    expect(node.coordinator.pausedRecurring.size).to.equal(0);
  });

  it('counts against the quota of its owner, and delays no other record', async () => {
    await everySecond('owned', ANN);
    await everySecond('old', undefined);
    node.policy.quotaBytes = 2_000;
    expect(await deliveredIn(10)).to.equal(2 + 10);
    expect((await reasons())![0]).to.contain('THROTTLING_QUOTA_EXCEEDED');
    node.policy.quotaBytes = Infinity;
    expect(await deliveredIn(2), 'one is for all missed times').to.equal(1 + 4);
  });

  for (const [name, value, before, error] of [
    ['max.message.bytes', '500', '5000', 'MESSAGE_TOO_LARGE'],
    ['cleanup.policy', 'compact', 'delete', 'INVALID_RECORD'],
  ] as const) {
    it(`pauses while the topic rejects it with ${name}=${value}`, async () => {
      await everySecond('owned', ANN);
      node.change({ type: 'topicConfig', topicId: destination.topicId, name, value });
      expect(await deliveredIn(7)).to.equal(0);
      expect((await reasons())![0]).to.contain(error);
      expect(node.policy.chargedBytes).to.equal(0);
      node.change({ type: 'topicConfig', topicId: destination.topicId, name, value: before });
      expect(await deliveredIn(7)).to.be.above(1);
      expect(await reasons()).to.deep.equal([undefined]);
    });
  }

  it('pauses when the record has expired', async () => {
    const value = encodeUtf8(String(node.clock.wallMs() + 2_000));
    await everySecond('owned', ANN, payloadOf([{ key: 'tidemark.expire.at', value }]));
    expect(await deliveredIn(10)).to.equal(2);
    expect((await reasons())![0]).to.contain('the record expires');
  });

  it('shares the quota with moves of scheduled records', async () => {
    await schedule(60_000);
    node.policy.quotaBytes = 1;
    const request = {
      destination,
      offset: 0 as Offset,
      dueMs: node.clock.wallMs() + 9_000,
      requester: { caller: ANN, mayDelete: false },
    };
    expect(await node.clock.settle(node.coordinator.respond('reschedule', request))).to.include({
      result: 'RESCHEDULED',
    });
    expect(await node.clock.settle(node.coordinator.respond('reschedule', request))).to.include({
      error: 'THROTTLING_QUOTA_EXCEEDED',
    });
  });
});
