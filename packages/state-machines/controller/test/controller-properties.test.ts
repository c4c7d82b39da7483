// Random histories of a small cluster with a model of its replicas' contents. For any sequence of events, a
// cleanly elected leader has all committed records (P10), and all images satisfy the invariants (checked by
// TestCluster after each command).

import { expect } from 'chai';
import fc from 'fast-check';
import { minInsyncReplicas, topicConfigOf } from '@tidemark/config';
import {
  applyRecords,
  checkImageInvariants,
  buildReplicaIndex,
  type MetadataImage,
  type MetadataRecord,
  type PartitionImage,
  type ReplicaIndex,
  type TopicImage,
} from '@tidemark/controller';
import type { BrokerId } from '@tidemark/core';
import { itRepeatedly } from '../../../../test/repeated.ts';
import { SESSION_MS, TestCluster } from './cluster.ts';

const BROKERS = [1, 2, 3, 4];

/** Number of committed records, in total and in each replica. */
interface Held {
  committed: number;
  readonly by: Map<number, number>;
}

type Step =
  | { readonly do: 'beat' | 'leave' | 'fence' | 'crash' | 'stop' | 'unregister'; readonly broker: number }
  | { readonly do: 'pass'; readonly alive: readonly number[] }
  | { readonly do: 'duties' | 'rebalance' | 'unclean' }
  | { readonly do: 'write' | 'cancel'; readonly partition: number }
  | { readonly do: 'damage'; readonly broker: number; readonly partition: number }
  | { readonly do: 'propose' | 'reassign'; readonly partition: number; readonly brokers: readonly number[] }
  | { readonly do: 'minimum'; readonly partition: number; readonly value: number }
  | { readonly do: 'lateProposal'; readonly partition: number; readonly behind: number };

const broker = fc.constantFrom(...BROKERS);
const brokers = fc.shuffledSubarray(BROKERS, { minLength: 1 });
const partition = fc.nat(3);

const anyStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ do: fc.constant('beat' as const), broker }) },
  {
    weight: 5,
    arbitrary: fc.record({ do: fc.constantFrom('fence', 'crash', 'stop', 'leave', 'unregister'), broker }),
  },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('pass' as const), alive: fc.subarray(BROKERS) }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constantFrom('duties', 'rebalance') }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('unclean' as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('damage' as const), broker, partition }) },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('write' as const), partition }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('cancel' as const), partition }) },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('propose' as const), partition, brokers }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('reassign' as const), partition, brokers }) },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('minimum' as const),
      partition,
      value: fc.integer({ min: 1, max: 3 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('lateProposal' as const),
      partition,
      behind: fc.integer({ min: 1, max: 3 }),
    }),
  },
);

/**
 * A cluster and its model. Topic a has partitions 0 and 1 with three replicas. Topic b has partitions 2 and 3
 * with one and two replicas.
 */
class Life {
  readonly cluster = TestCluster.withBrokers(4);
  readonly #held = new Map<string, Held>();
  #incarnation = 1000;

  constructor() {
    for (const id of BROKERS) this.cluster.heartbeat(id);
    this.cluster.create(
      {
        name: 'a',
        assignments: [
          { partition: 0, replicas: [1, 2, 3] },
          { partition: 1, replicas: [2, 3, 4] },
        ],
      },
      {
        name: 'b',
        assignments: [
          { partition: 0, replicas: [4, 1] },
          { partition: 1, replicas: [3, 2] },
        ],
      },
    );
    for (const { topic, partition } of this.partitions()) {
      this.#held.set(partitionKey(topic, partition), {
        committed: 0,
        by: new Map(BROKERS.map((id) => [id, 0])),
      });
    }
  }

  *partitions(): Iterable<{ topic: TopicImage; partition: PartitionImage }> {
    for (const topic of this.cluster.image.topics()) {
      for (const partition of topic.partitions) yield { topic, partition };
    }
  }

  take(step: Step): void {
    const before = this.cluster.image;
    this.#take(step);
    this.#elections(before);
    this.#check(step);
  }

  #take(step: Step): void {
    const { cluster } = this;
    switch (step.do) {
      case 'beat':
        cluster.heartbeat(step.broker);
        return;
      case 'leave':
        cluster.heartbeat(step.broker, { wantShutDown: true });
        return;
      case 'fence':
        if (cluster.image.broker(step.broker) !== undefined) cluster.fence(step.broker);
        return;
      case 'unregister':
        // An image invariant checks that no replica is left on an unregistered broker.
        cluster.run({ type: 'unregisterBroker', brokerId: step.broker as BrokerId });
        return;
      case 'crash':
      case 'stop':
        this.#restart(step.broker, step.do === 'stop');
        return;
      case 'pass':
        cluster.pass(SESSION_MS + 1, ...step.alive);
        return;
      case 'duties':
        cluster.runDueTasks();
        return;
      case 'rebalance':
        cluster.must({ type: 'balanceLeaders', brokers: cluster.image.brokers().map(({ id }) => id) });
        cluster.must({ type: 'electLeaders', election: 'preferred' });
        return;
      case 'unclean':
        cluster.must({ type: 'electLeaders', election: 'unclean' });
        return;
      case 'damage':
        this.#damage(step.partition, step.broker);
        return;
      case 'write':
        this.#write(step.partition);
        return;
      case 'propose':
        this.#propose(step.partition, step.brokers, 0);
        return;
      case 'lateProposal':
        this.#propose(step.partition, BROKERS, step.behind);
        return;
      case 'reassign':
        this.#reassign(step.partition, step.brokers);
        return;
      case 'cancel':
        this.#reassign(step.partition, undefined);
        return;
      case 'minimum':
        this.#minimum(step.partition, step.value);
        return;
    }
  }

  #at(index: number) {
    const topic = this.cluster.image.topicByName(index < 2 ? 'a' : 'b')!;
    const partition = topic.partitions[index % 2]!;
    return { topic, partition, held: this.#held.get(partitionKey(topic, partition))! };
  }

  #minInSync(topic: TopicImage, replicaCount: number): number {
    return minInsyncReplicas(topicConfigOf(this.cluster.config, topic.configs), replicaCount);
  }

  /** After a crash, a replica may lack records that it had acknowledged. */
  #restart(id: number, isClean: boolean): void {
    const epoch = this.cluster.image.broker(id)?.epoch ?? -1;
    const response = this.cluster.tryRegister(id, '', this.#incarnation++, isClean ? epoch : -1);
    if (!response.ok) {
      expect(response.error).to.equal('DUPLICATE_BROKER_REGISTRATION');
      return;
    }
    if (isClean) return;
    for (const { by } of this.#held.values()) by.set(id, Math.max(0, by.get(id)! - 3));
  }

  /** Writes with acks=all: the record is committed if the ISR is large enough. */
  #write(index: number): void {
    const { topic, partition, held } = this.#at(index);
    if (partition.leader === -1) return;
    if (partition.isr.length < this.#minInSync(topic, partition.replicas.length)) return;
    held.committed++;
    for (const id of partition.isr) held.by.set(id, held.committed);
  }

  /** The leader proposes those of `ids` that may be in sync. They have caught up. */
  #propose(index: number, ids: readonly number[], behind: number): void {
    const { topic, partition, held } = this.#at(index);
    const { leader, leaderEpoch, partitionEpoch, replicas } = partition;
    if (leader === -1) return;
    const { image } = this.cluster;
    const members = replicas.filter((id) => id === leader || (ids.includes(id) && image.isActive(id)));
    const newIsr = members.map((id) => ({ brokerId: id, brokerEpoch: image.broker(id)!.epoch }));
    const proposal = {
      topicId: topic.id,
      partition: partition.partition,
      leaderEpoch,
      partitionEpoch: (partitionEpoch - behind) as typeof partitionEpoch,
      newIsr,
    };
    const result = this.cluster.run({
      type: 'alterPartition',
      brokerId: leader,
      brokerEpoch: image.broker(leader)!.epoch,
      partitions: [proposal],
    });
    if (!result.ok) throw new Error(result.message);
    const [response] = result.response.partitions;
    if (response!.ok || response!.error === 'NEW_LEADER_ELECTED') {
      expect(behind, 'a late proposal was accepted').to.equal(0);
      for (const id of members) held.by.set(id, Math.max(held.by.get(id)!, held.committed));
      return;
    }
    if (behind === 0) expect(response!.error, response!.message).to.equal('INELIGIBLE_REPLICA');
  }

  #reassign(index: number, replicas: readonly number[] | undefined): void {
    const { topic, partition } = this.#at(index);
    this.cluster.must({
      type: 'reassignPartitions',
      partitions: [{ topic: topic.name, partition: partition.partition, replicas }],
      allowReplicationFactorChange: true,
    });
  }

  /** The replica's log cannot be opened. If others lead, repairing it may remove all records. */
  #damage(index: number, id: number): void {
    const { topic, partition, held } = this.#at(index);
    const brokerEpoch = this.cluster.image.broker(id)?.epoch;
    if (brokerEpoch === undefined) return;
    const replica = { topicId: topic.id, partition: partition.partition, cause: '' };
    const brokerId = id as BrokerId;
    this.cluster.must({ type: 'reportOfflineReplicas', brokerId, brokerEpoch, partitions: [replica] });
    const { isr, elr, leader, leaderEpoch, leaderRecoveryState } = this.#at(index).partition;
    expect(leader === -1, 'a partition lost its leader').to.equal(partition.leader === -1);
    if (leaderEpoch !== partition.leaderEpoch) {
      expect(leaderRecoveryState).to.equal(partition.leaderRecoveryState);
      expect([...partition.isr, ...partition.elr]).to.include(leader);
    }
    if (!isr.includes(brokerId) && !elr.includes(brokerId)) held.by.set(id, 0);
  }

  #minimum(index: number, value: number): void {
    const { topic } = this.#at(index);
    const changes = [{ name: 'min.insync.replicas', value: String(value) }];
    const resource = { type: 'topic', name: topic.name } as const;
    this.cluster.must({ type: 'alterConfigs', resources: [{ resource, changes }], validateOnly: false });
  }

  /**
   * A cleanly elected leader has all committed records. After an unclean election, only the leader's records
   * count.
   */
  #elections(before: MetadataImage): void {
    for (const { topic, partition } of this.partitions()) {
      const old = before.topicById(topic.id)!.partitions[partition.partition]!;
      if (partition.leader === -1 || partition.leaderEpoch === old.leaderEpoch) continue;
      const held = this.#held.get(partitionKey(topic, partition))!;
      const has = held.by.get(partition.leader)!;
      if (partition.leaderRecoveryState === 'recovered') {
        expect(has, `leader ${partition.leader} of ${topic.name}`).to.equal(held.committed);
      } else {
        held.committed = has;
        for (const [id, count] of held.by) held.by.set(id, Math.min(count, has));
      }
    }
  }

  #check(step: Step): void {
    for (const { topic, partition } of this.partitions()) {
      const { committed, by } = this.#held.get(partitionKey(topic, partition))!;
      for (const id of [...partition.isr, ...partition.elr]) {
        expect(by.get(id), `${step.do}: ${id} may lead ${topic.name}-${partition.partition}`).to.equal(
          committed,
        );
      }
    }
  }
}

const partitionKey = (topic: TopicImage, { partition }: PartitionImage) => `${topic.name}-${partition}`;

const plain = ({ brokers, ...lists }: ReplicaIndex) => ({
  brokers: [...brokers]
    .sort(([a], [b]) => a - b)
    .map(([id, { topics, ...counts }]) => [id, counts, [...topics.entries()]]),
  lists: Object.entries(lists).map(([name, topics]) => [name, [...topics.entries()]]),
});

describe('random cluster histories', () => {
  it('never elect a leader cleanly that lacks a committed record @extended', () => {
    fc.assert(
      fc.property(fc.array(anyStep, { minLength: 5, maxLength: 60 }), (steps) => {
        const life = new Life();
        for (const step of steps) life.take(step);
      }),
      { numRuns: 1000 },
    );
  });

  it('give the same image and index when replayed record by record or at once @extended', () => {
    fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 40 }), (steps) => {
        const life = new Life();
        const start = life.cluster.image;
        const log: MetadataRecord[] = [];
        life.cluster.onRecords = (records) => log.push(...records);
        for (const step of steps) life.take(step);
        const { image } = life.cluster;
        const replayed = applyRecords(start, log, start.offset + 1);
        expect(plainImage(replayed)).to.deep.equal(plainImage(image));
        expect(checkImageInvariants(image, start)).to.deep.equal([]);
        expect(plain(image.index)).to.deep.equal(plain(buildReplicaIndex(image.topics())));
      }),
      { numRuns: 100 },
    );
  });

  itRepeatedly(
    'leave every partition with a leader and an active ISR once all brokers are back',
    100,
    (numRuns) => {
      fc.assert(
        fc.property(fc.array(anyStep, { maxLength: 40 }), (steps) => {
          const life = new Life();
          for (const step of steps) life.take(step);
          const { cluster } = life;
          cluster.pass(SESSION_MS + 1);
          for (const id of BROKERS) cluster.register(id, '', 5000 + id, cluster.image.broker(id)!.epoch);
          for (const id of BROKERS) cluster.heartbeat(id);
          cluster.runDueTasks();
          for (const { topic, partition } of life.partitions()) {
            expect(partition.leader, topic.name).to.not.equal(-1);
            expect(partition.isr.every((id) => cluster.image.isActive(id))).to.equal(true);
          }
          for (const id of BROKERS) expect(cluster.image.isActive(id as BrokerId)).to.equal(true);
        }),
        { numRuns },
      );
    },
  );
});

function plainImage(image: MetadataImage) {
  const topics = [...image.topics()].map(({ configs, ...topic }) => ({ ...topic, configs: [...configs] }));
  return { offset: image.offset, brokers: image.brokers(), topics };
}
