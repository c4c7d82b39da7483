import { expect } from 'chai';
import { listReassignments, MAX_REPAIR_MOVES, type PartitionImage } from '@tidemark/controller';
import { TRANSACTIONS_TOPIC, type BrokerId, type PartitionIndex, type TopicId } from '@tidemark/core';
import { TestCluster } from './cluster.ts';

const DELAY_MS = 60_000;
const STEP_MS = 2_000;

/** A cluster whose running brokers send heartbeats, and copy replicas when the test lets them. */
class Scene {
  readonly cluster = TestCluster.withBrokers(0, { file: `auto.replica.repair.delay.ms=${DELAY_MS}` });
  readonly #running = new Set<number>();
  readonly #rackOf: (id: number) => string;
  startedMoves = 0;

  constructor(brokers: number, rackOf = (_: number): string => '') {
    this.#rackOf = rackOf;
    this.cluster.flushPolicy = 'ack';
    this.cluster.onRecords = (records) => {
      this.startedMoves += records.filter(
        (each) => each.type === 'partitionChange' && typeof each.repairCause === 'string',
      ).length;
    };
    for (let id = 1; id <= brokers; id++) this.start(id);
  }

  get moving(): readonly string[] {
    return listReassignments(this.cluster.image).map(
      ({ topic, partition }) => `${topic} to ${partition.addingReplicas.join()}`,
    );
  }

  get stuck(): string {
    return this.cluster
      .repairStatus!.stuck.map(({ partition, obstacle }) => `${partition}: ${obstacle}`)
      .join('; ');
  }

  get counts(): readonly number[] {
    const { image } = this.cluster;
    return image.brokers().map(({ id }) => image.replicaCounts(id).replicas);
  }

  /** For each broker, how many partitions of the topics have it as their first replica. */
  preferredLeaders(...topics: readonly string[]): readonly number[] {
    const { image } = this.cluster;
    const partitions = topics.flatMap((name) => image.topicByName(name)!.partitions);
    return image.brokers().map(({ id }) => partitions.filter(({ replicas }) => replicas[0] === id).length);
  }

  start(...ids: readonly number[]): void {
    for (const id of ids) {
      this.cluster.start(id, this.#rackOf(id));
      this.#running.add(id);
    }
  }

  kill(...ids: readonly number[]): void {
    for (const id of ids) {
      this.cluster.fence(id);
      this.#running.delete(id);
    }
  }

  create(name: string, replicas: readonly number[], count = 1, configs = new Map<string, string>()): void {
    const assignments = Array.from({ length: count }, (_, partition) => ({ partition, replicas }));
    expect(this.cluster.createErrors({ name, assignments, configs })).to.deep.equal(['ok']);
  }

  /** Spreads the replicas and leaders of a topic evenly over the first three brokers. */
  createSpread(name: string, count: number, factor: number): void {
    const assignments = Array.from({ length: count }, (_, partition) => ({
      partition,
      replicas: Array.from({ length: factor }, (_id, at) => ((partition + at) % 3) + 1),
    }));
    expect(this.cluster.createErrors({ name, assignments })).to.deep.equal(['ok']);
  }

  configure(broker: number | '', name: string, value: string): void {
    const resources = [
      { resource: { type: 'broker', name: `${broker}` }, changes: [{ name, value }] },
    ] as const;
    expect(
      this.cluster.must({ type: 'alterConfigs', resources, validateOnly: false }).resources[0],
    ).to.include({ ok: true });
  }

  moveByHand(topic: string, replicas: readonly number[]): void {
    this.cluster.must({
      type: 'reassignPartitions',
      partitions: [{ topic, partition: 0, replicas }],
      allowReplicationFactorChange: true,
    });
  }

  setFreePercent(id: number, percent: number, diskGiB = 100): void {
    this.cluster.sessions.reportDiskSpace(id as BrokerId, {
      freeBytes: (percent * diskGiB * 2 ** 30) / 100,
      totalBytes: diskGiB * 2 ** 30,
    });
  }

  /** The leader drops a follower of a topic. */
  shrink(topic: string, id: number): void {
    const { id: topicId, partitions } = this.cluster.image.topicByName(topic)!;
    for (const state of partitions)
      this.#setIsr(
        topicId,
        state,
        state.isr.filter((each) => each !== id),
      );
  }

  #setIsr(topicId: TopicId, state: PartitionImage, isr: readonly BrokerId[]): void {
    if (state.leader === -1 || isr.length === state.isr.length) return;
    const { image } = this.cluster;
    const incarnation = (id: BrokerId) => ({ brokerId: id, brokerEpoch: image.broker(id)!.epoch });
    this.cluster.must({
      type: 'alterPartition',
      ...incarnation(state.leader),
      partitions: [{ ...state, topicId, newIsr: isr.map(incarnation) }],
    });
  }

  /** Lets time pass, in which no replica catches up. */
  wait(ms = DELAY_MS + 2 * STEP_MS): void {
    this.cluster.pass(ms, ...this.#running);
  }

  /** Lets time pass, in which the replicas of running brokers catch up. */
  work(ms = 2 * DELAY_MS): void {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      this.wait(STEP_MS);
      const { image } = this.cluster;
      for (const { id: topicId, partitions } of image.topics())
        for (const state of partitions)
          this.#setIsr(
            topicId,
            state,
            state.replicas.filter((id) => image.isActive(id)),
          );
    }
  }

  expectNoMoreMoves(): void {
    const before = this.startedMoves;
    this.work();
    expect(this.startedMoves).to.equal(before);
  }
}

/** Five brokers, of which the third has just died with a replica of `a`. */
function afterOneDeath(partitions = 1): Scene {
  const scene = new Scene(5);
  scene.create('a', [1, 2, 3], partitions);
  scene.kill(3);
  return scene;
}

describe('the repair of replicas', () => {
  describe('of an absent broker', () => {
    it('waits, moves a few at a time and evenly, and refills the broker when it returns', () => {
      const scene = afterOneDeath(30);
      scene.wait(DELAY_MS);
      expect(scene.moving).to.deep.equal([]);
      scene.wait();
      expect(scene.moving).to.have.length(MAX_REPAIR_MOVES);
      scene.work();
      expect(scene.counts).to.deep.equal([30, 30, 0, 15, 15]);
      expect(scene.cluster.partition('a')).not.to.have.property('repairCause');
      scene.start(3);
      scene.work();
      expect(scene.counts).to.deep.equal([20, 20, 20, 15, 15]);
      scene.expectNoMoreMoves();
    });

    it('starts the wait again after a return, and under a new controller', () => {
      const scene = afterOneDeath();
      scene.work(0.8 * DELAY_MS);
      scene.start(3);
      scene.work(2 * STEP_MS);
      scene.kill(3);
      scene.work(0.8 * DELAY_MS);
      scene.cluster.failOver();
      scene.work(0.8 * DELAY_MS);
      expect(scene.startedMoves).to.equal(0);
    });

    it('adds up the absences of a broker that crashes before it has caught up', () => {
      for (const [upMs, moving] of [
        [STEP_MS, ['a to 4']],
        [DELAY_MS + 2 * STEP_MS, []],
      ] as const) {
        const scene = afterOneDeath();
        for (let crashes = 0; crashes < 3; crashes++) {
          scene.wait(0.4 * DELAY_MS);
          scene.start(3);
          scene.wait(upMs);
          scene.kill(3);
        }
        expect(scene.moving).to.deep.equal(moving);
      }
    });

    it('can be turned off', () => {
      const scene = afterOneDeath();
      scene.configure('', 'auto.replica.repair.enable', 'false');
      scene.expectNoMoreMoves();
    });

    it('begins below min.insync.replicas, and leaves a partition without a leader alone', () => {
      const scene = new Scene(5);
      scene.create('a', [1, 2, 3], 20);
      scene.create('urgent', [1, 4, 5], MAX_REPAIR_MOVES, new Map([['min.insync.replicas', '3']]));
      scene.create('offline', [3, 4]);
      scene.kill(3, 4);
      scene.wait();
      expect(new Set(scene.moving)).to.deep.equal(new Set(['urgent to 2']));
      scene.work();
      expect(scene.cluster.partition('offline').replicas).to.deep.equal([3, 4]);
      expect(scene.stuck).to.equal('offline-0: there is no leader to copy from');
    });

    it('stops while half of the brokers are away', () => {
      const scene = new Scene(4);
      scene.create('a', [1, 3, 4]);
      scene.kill(3, 4);
      scene.expectNoMoreMoves();
      expect(scene.stuck).to.equal('a-0: at least half of the brokers are away');
    });

    it('skips brokers that are drained or lack disk space or memory, and says so', () => {
      const scene = afterOneDeath();
      scene.configure(4, 'broker.drained', 'true');
      scene.setFreePercent(5, 14);
      scene.cluster.stateCapacityBytes = 16 * 1024;
      scene.start(6);
      scene.expectNoMoreMoves();
      expect(scene.stuck).to.match(/4 is drained.*5 has less than 15360 MiB.*6 lacks the memory/);
      scene.setFreePercent(5, 15);
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 5]);
    });

    it('uses a large disk with a small part free, and a fuller one if the operator allows it', () => {
      const scene = afterOneDeath();
      scene.setFreePercent(4, 1, 10_000);
      scene.setFreePercent(5, 5, 10_000);
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 5]);
      scene.kill(5);
      scene.expectNoMoreMoves();
      scene.configure('', 'auto.replica.repair.min.free.bytes', '0');
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 4]);
    });

    it('gives up a copy that fills a disk, and does not repeat it when that has freed the space', () => {
      const scene = afterOneDeath();
      scene.wait();
      expect(scene.moving).to.deep.equal(['a to 4']);
      scene.setFreePercent(4, 9);
      scene.wait(STEP_MS);
      scene.setFreePercent(4, 50);
      scene.wait(STEP_MS);
      expect(scene.moving).to.deep.equal(['a to 5']);
    });

    it('chooses another target if the first one dies, also under a new controller', () => {
      const scene = afterOneDeath();
      scene.wait();
      scene.kill(4);
      scene.cluster.failOver();
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 5]);
    });

    it('waits two minutes for a target that is away, however long the delay is', () => {
      const scene = afterOneDeath();
      scene.configure('', 'auto.replica.repair.delay.ms', `${5 * DELAY_MS}`);
      scene.wait(6 * DELAY_MS);
      scene.kill(4);
      scene.wait(110_000);
      expect(scene.moving).to.deep.equal(['a to 4']);
      scene.wait(30_000);
      expect(scene.moving).to.deep.equal(['a to 5']);
    });

    it('leaves the move of an operator alone until its receiver has stayed away', () => {
      const scene = afterOneDeath();
      scene.wait();
      scene.moveByHand('a', [1, 2, 4]);
      scene.kill(4);
      scene.work(0.8 * DELAY_MS);
      expect(scene.moving).to.deep.equal(['a to 4']);
      expect(scene.cluster.partition('a')).not.to.have.property('repairCause');
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 5]);
    });

    it('keeps the finished copies of a move that it ends, and ends none without a leader', () => {
      const scene = new Scene(7);
      for (const name of ['moved', 'shrunk']) scene.create(name, [1, 2, 3]);
      scene.create('grown', [2]);
      scene.create('offline', [1]);
      scene.kill(1, 6);
      scene.moveByHand('moved', [4, 5, 6]);
      scene.moveByHand('shrunk', [1]);
      scene.moveByHand('grown', [2, 3, 6]);
      scene.moveByHand('offline', [6]);
      scene.work();
      expect(scene.cluster.partition('moved').replicas).to.deep.equal([4, 5, 2]);
      expect(scene.cluster.partition('shrunk').replicas).to.deep.equal([7, 2, 3]);
      expect(scene.cluster.partition('grown').replicas).to.deep.equal([2, 3]);
      expect(scene.moving).to.deep.equal(['offline to 6']);
      expect(scene.startedMoves).to.equal(1);
    });

    it('stays in the rack, leaves it if it is lost, and returns to it', () => {
      const scene = new Scene(6, (id) => `rack-${id % 3}`);
      scene.create('a', [1, 2, 3], 12);
      scene.kill(3);
      scene.work();
      expect(scene.counts).to.deep.equal([12, 12, 0, 0, 0, 12]);
      scene.kill(6);
      scene.work();
      expect(scene.counts).to.deep.equal([12, 12, 0, 6, 6, 0]);
      scene.start(3);
      scene.work();
      expect(scene.counts).to.deep.equal([6, 6, 12, 6, 6, 0]);
      scene.expectNoMoreMoves();
    });
  });

  describe('of a partition that is moving', () => {
    /** A new broker is receiving a replica of `a`, and then the replica that was to stay dies. */
    function whileFilling() {
      const scene = new Scene(3);
      scene.create('a', [1, 2, 3], 2);
      scene.start(4);
      scene.wait(40_000);
      const { partition, replicas, removingReplicas } = listReassignments(scene.cluster.image)[0]!.partition;
      const dead = replicas.filter((id) => id !== 4 && !removingReplicas.includes(id));
      scene.kill(...dead);
      scene.work(0.5 * DELAY_MS);
      return { scene, dead, old: removingReplicas[0]!, state: () => scene.cluster.partition('a', partition) };
    }

    it('keeps the old copy while the target is away, and ends the move when it is back', () => {
      const { scene, dead, old, state } = whileFilling();
      expect(state().isr).to.have.members([old, 4]);
      scene.start(...dead);
      scene.work(2 * STEP_MS);
      expect(state().replicas).to.have.members([...dead, 4]);
    });

    it('drops a dead replica instead of the old copy after the usual wait, and refills its broker', () => {
      const { scene, dead, old, state } = whileFilling();
      scene.work();
      expect(scene.moving).to.deep.equal([]);
      expect(state().replicas).to.have.length(3).and.include.members([old, 4]);
      const dropped = dead.find((id) => !state().replicas.includes(id))!;
      expect(scene.cluster.image.broker(dropped)).to.include({ awaitsReplicas: true });
    });

    it('does not cancel a finished copy, even if its broker is drained', () => {
      const { scene, old, state } = whileFilling();
      scene.configure(4, 'broker.drained', 'true');
      scene.work(2 * STEP_MS);
      expect(state().isr).to.have.members([old, 4]);
    });

    it('ends the move of an operator too, but not while the repair is turned off', () => {
      const scene = afterOneDeath();
      scene.configure('', 'auto.replica.repair.enable', 'false');
      scene.moveByHand('a', [4, 2, 3]);
      scene.work();
      expect(scene.cluster.partition('a').isr).to.have.members([1, 2, 4]);
      scene.configure('', 'auto.replica.repair.enable', 'true');
      scene.work(2 * STEP_MS);
      expect(scene.cluster.partition('a').replicas).to.deep.equal([4, 2, 1]);
    });

    it('ends a move that waits for a replica on a full disk', () => {
      const scene = new Scene(4);
      scene.create('a', [1, 2, 3]);
      scene.moveByHand('a', [1, 2, 4]);
      scene.setFreePercent(4, 0);
      scene.wait(2 * DELAY_MS);
      expect(scene.cluster.partition('a').replicas).to.deep.equal([1, 2, 3]);
    });

    it('lets a replica move within its host while another is away', () => {
      const scene = new Scene(0);
      for (const id of [1, 3]) scene.cluster.hostIds.set(id, 'shared');
      scene.start(1, 2, 3);
      scene.create('a', [1, 2]);
      scene.kill(2);
      scene.moveByHand('a', [3, 2]);
      scene.work(2 * STEP_MS);
      expect(scene.cluster.partition('a').replicas).to.deep.equal([3, 2]);
    });

    it('replaces two dead replicas one after the other, although both are eligible', () => {
      const scene = new Scene(5);
      scene.create('a', [1, 2, 3], 1, new Map([['min.insync.replicas', '3']]));
      scene.kill(2, 3);
      scene.work();
      expect(scene.cluster.partition('a').replicas).to.have.members([1, 4, 5]);
    });
  });

  describe('of a running broker', () => {
    it('replaces the one that stays offline, but not one that only lags', () => {
      const scene = new Scene(4);
      for (const name of ['offline', 'lagging']) {
        scene.create(name, [1, 2, 3]);
        scene.shrink(name, 3);
      }
      const { image, sessions } = scene.cluster;
      const { id, epoch } = image.broker(3)!;
      const topicId = image.topicByName('offline')!.id;
      sessions.reportOffline(id, epoch, [{ topicId, partition: 0 as PartitionIndex, cause: 'EACCES' }]);
      scene.wait(DELAY_MS);
      expect(scene.moving).to.deep.equal([]);
      scene.wait();
      expect(scene.moving).to.deep.equal(['offline to 4']);
    });

    it('relieves a full disk until it has room, and moves nothing back', () => {
      const scene = new Scene(4);
      scene.create('a', [1, 2, 3], 30);
      scene.setFreePercent(3, 0);
      scene.wait(2 * DELAY_MS);
      expect(scene.moving, 'while the replicas are in sync').to.deep.equal([]);
      scene.shrink('a', 3);
      scene.wait();
      scene.setFreePercent(3, 50);
      scene.work();
      expect(scene.counts).to.deep.equal([30, 30, 30 - MAX_REPAIR_MOVES, MAX_REPAIR_MOVES]);
      scene.expectNoMoreMoves();
    });
  });

  it('does not apply a plan to a topic that was created again', () => {
    const scene = new Scene(2);
    scene.create('a', [1]);
    const topicId = scene.cluster.image.topicByName('a')!.id;
    scene.cluster.must({ type: 'deleteTopics', topics: [{ name: 'a' }] });
    scene.create('a', [1]);
    const move = {
      ...scene.cluster.partition('a'),
      topic: 'a',
      topicId,
      replicas: [2 as BrokerId],
      reason: '',
    };
    expect(() =>
      scene.cluster.must({ type: 'repairReplicas', moves: [{ ...move, cause: 'racks' }] }),
    ).to.throw('has changed');
  });

  describe('in a growing cluster', () => {
    it('gives new brokers an equal share of each topic, and a new controller continues', () => {
      const scene = new Scene(3);
      scene.create('large', [1, 2, 3], 80);
      scene.create('small', [1, 2, 3], 20);
      scene.start(4, 5);
      scene.work(40_000);
      expect(scene.startedMoves).to.be.within(1, 119);
      scene.cluster.failOver();
      scene.work();
      expect(scene.counts).to.deep.equal([60, 60, 60, 60, 60]);
      expect(scene.startedMoves).to.equal(120);
      const small = scene.cluster.image.topicByName('small')!.partitions;
      expect(small.filter(({ replicas }) => replicas.includes(4 as BrokerId)).length).to.be.within(9, 15);
      for (const count of scene.preferredLeaders('large')) expect(count).to.be.closeTo(16, 1);
      for (const count of scene.preferredLeaders('small')) expect(count).to.be.closeTo(4, 1);
      scene.create('placed-by-hand', [1], 10);
      scene.expectNoMoreMoves();
    });

    it('gives a new broker its share of the preferred leaders of each topic', () => {
      for (const rackOf of [undefined, (id: number) => `rack-${id % 3}`]) {
        const scene = new Scene(3, rackOf);
        scene.createSpread('orders', 12, 3);
        scene.createSpread('idle', 24, 3);
        scene.start(4);
        scene.work();
        expect(scene.preferredLeaders('orders')).to.deep.equal([3, 3, 3, 3]);
        expect(scene.preferredLeaders('idle')).to.deep.equal([6, 6, 6, 6]);
        expect(scene.cluster.image.broker(4)!.awaitsReplicas).not.to.equal(true);
      }
    });

    it('shares the leaders of topics with one partition among the brokers that are not drained', () => {
      const scene = new Scene(3);
      const topics = Array.from({ length: 24 }, (_, at) => `t${at}`);
      for (const name of topics) scene.create(name, [1, 2, 3]);
      scene.configure(3, 'broker.drained', 'true');
      scene.start(4);
      scene.work();
      expect(scene.preferredLeaders(...topics)).to.deep.equal([8, 8, 0, 8]);
    });

    it('gives a new broker its share of the leaders for any number of partitions @extended', () => {
      for (const factor of [2, 3])
        for (let count = 4; count <= 40; count++) {
          const scene = new Scene(3);
          scene.createSpread('a', count, factor);
          scene.start(4);
          scene.work();
          expect(scene.preferredLeaders('a')[3], `${count} with ${factor} replicas`).to.be.within(
            Math.floor(count / 4),
            Math.ceil(count / 4),
          );
        }
    });

    it('waits for the moves of an operator', () => {
      const scene = new Scene(2);
      scene.create('a', [1], 6);
      scene.start(3);
      scene.moveByHand('a', [2]);
      scene.wait();
      expect(scene.startedMoves).to.equal(0);
    });

    it('raises an internal topic and its minimum with the third host, and spreads its leaders', () => {
      const scene = new Scene(1);
      scene.create(TRANSACTIONS_TOPIC, [1], 6, new Map([['min.insync.replicas', '1']]));
      scene.start(2);
      scene.work(5 * STEP_MS);
      expect(scene.counts).to.deep.equal([6, 0]);
      scene.start(3);
      scene.work(5 * STEP_MS);
      expect(scene.counts).to.deep.equal([6, 6, 6]);
      const { configs, partitions } = scene.cluster.image.topicByName(TRANSACTIONS_TOPIC)!;
      expect(configs.get('min.insync.replicas')).to.equal('2');
      expect(new Set(partitions.map(({ replicas }) => replicas[0])).size).to.equal(3);
      scene.expectNoMoreMoves();

      scene.moveByHand(TRANSACTIONS_TOPIC, [1]);
      scene.work(DELAY_MS);
      expect(scene.counts).to.deep.equal([6, 5, 5]);
      scene.work();
      expect(scene.counts).to.deep.equal([6, 6, 6]);
    });
  });

  it('keeps the event log of a queue beside its jobs', () => {
    const scene = new Scene(7);
    const queues = Array.from({ length: 15 }, (_, at) => `q${at}`);
    for (const name of queues.flatMap((queue) => [queue, `${queue}-job-events`]))
      scene.create(name, [1, 2, 3]);
    for (const change of [() => scene.kill(2, 3), () => scene.start(8)]) {
      change();
      scene.work();
      for (const queue of queues)
        expect(scene.cluster.partition(`${queue}-job-events`).replicas).to.deep.equal(
          scene.cluster.partition(queue).replicas,
        );
    }
    expect(scene.counts[7]).to.be.above(10);
  });
});
