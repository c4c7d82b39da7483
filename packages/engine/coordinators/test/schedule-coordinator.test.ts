import { expect } from 'chai';
import {
  defaultCoordinatorLimits,
  ScheduleCoordinator,
  schedulesTopicSettings,
  StateMemory,
} from '@tidemark/coordinators';
import {
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
  type ProducerId,
  SCHEDULES_TOPIC,
  type TopicId,
  type TopicIdPartition,
} from '@tidemark/core';
import { encodePayload } from '@tidemark/schedule';
import { codecs, config, ReplicaNode, SELF } from '../../replica/test/replica-node.ts';

/** Deliveries begin, but never end. */
class ScheduleNode extends ReplicaNode {
  coordinator!: ScheduleCoordinator;
  readonly begun: Uint8Array[] = [];

  protected override beforeStart(): void {
    this.coordinator = new ScheduleCoordinator({
      self: SELF,
      clock: this.clock,
      codecs,
      limits: defaultCoordinatorLimits,
      memory: new StateMemory({
        self: SELF,
        clock: this.clock,
        image: () => this.replicas.image,
        capacityBytes: Infinity,
      }),
      commitTimeout: { ms: 5_000, setting: 'offsets.commit.timeout.ms' },
      settings: {
        aheadMs: 0,
        maxDeliveryBytes: 262_144,
        maxDeliveryRecords: 1_000,
      },
      image: () => this.replicas.image,
      currentImage: () => Promise.resolve(this.replicas.image),
      cleaningMs: 600_000,
      newProducerId: () => Promise.resolve(7 as ProducerId),
      onPaused: () => undefined,
      producer: {
        check: () => undefined,
        validate: () => undefined,
        charge: () => undefined,
        isThrottled: () => false,
        write: async ({ batch: read }) => {
          const bytes = await read();
          if (bytes instanceof Uint8Array) this.begun.push(bytes);
          return new Promise(() => undefined);
        },
      },
      onError: (cause, doing) => this.errors.push(`${doing}: ${String(cause)}`),
      onFatal: (cause) => {
        throw cause;
      },
    });
    this.coordinator.follow(this.replicas);
  }
}

describe('a coordinator of scheduled records', () => {
  let node: ScheduleNode;
  beforeEach(async () => {
    node = new ScheduleNode();
    await node.open();
    await node.createTopic(SCHEDULES_TOPIC, { configs: schedulesTopicSettings(config).configs });
    await node.clock.advance(10);
  });
  afterEach(async () => {
    await node.clock.settle(node.coordinator.close());
    await node.close();
  });

  /** Schedules a record of 1 MiB at each offset, for partitions of the same topic. */
  const schedule = (partition: number, offsets: readonly number[], dueMs: number) => {
    const destination: TopicIdPartition = {
      topicId: 'AAAAAAAAAAAAAAAAAAAAAQ' as TopicId,
      partition: partition as PartitionIndex,
    };
    const payload = encodePayload({ key: null, value: new Uint8Array(1_048_576), headers: [] });
    const records = offsets.map((offset) => ({
      offset: offset as Offset,
      isDelay: false,
      dueMs,
      payload,
      source: { offset: offset as Offset, leaderEpoch: 0 as LeaderEpoch },
    }));
    const sentAtMs = node.clock.wallMs();
    const accepted = node.coordinator.respond('accept', { destination, sentAtMs, records });
    return node.clock.settle(accepted).then(() => destination);
  };

  it('delivers to few partitions at a time if much is due in all of them', async () => {
    const dueMs = node.clock.wallMs() + 10_000;
    for (let partition = 0; partition < 12; partition++) await schedule(partition, [0], dueMs);
    await node.clock.advance(20_000);
    expect(node.begun).to.have.length(7);
  });

  it('does not keep a batch in memory for one of its records @extended', async () => {
    const destination = await schedule(0, [0, 1, 2], node.clock.wallMs() + 10_000);
    const read = node.coordinator.respond('read', { destination, offset: 1 as Offset });
    const found = await node.clock.settle(read);
    if (!('payload' in found)) throw new Error(found.message);
    expect(found.payload).to.have.length.above(1_048_576);
    expect(found.payload.buffer.byteLength).to.be.below(1_100_000);
  });

  it('writes nothing for an unchanged recurring record, also while it is being delivered', async () => {
    const destination = { topicId: await node.createTopic('t'), partition: 0 as PartitionIndex };
    const put = (value: number) => {
      const payload = encodePayload({ key: null, value: Uint8Array.of(value), headers: [] });
      const request = { destination, name: 'tick', expression: '* * * * * ?', timeZone: 'UTC', payload };
      return node.clock.settle(node.coordinator.respond('repeat', request));
    };
    const first = await put(1);
    await node.clock.advance(5_000);
    expect(node.begun).to.have.length(1);
    const { log } = node.replicas.partition(SCHEDULES_TOPIC, 0 as PartitionIndex)!;
    const { logEndOffset } = log;
    expect([await put(1), log.logEndOffset]).to.deep.equal([first, logEndOffset]);
    expect(await put(2)).to.include({ error: 'COORDINATOR_LOAD_IN_PROGRESS' });
  });
});
