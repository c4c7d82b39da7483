import { expect } from 'chai';
import { RECORD_TOPIC, ReplicaChecks } from '../../src/cluster/checkers/replica-checks.ts';
import { type SimWorld } from '../../src/cluster/nodes/sim-world.ts';

const DEFAULT_CONFIG = { cleanupPolicy: 'delete' };

interface Replica {
  readonly highWatermark: number;
  readonly isLeader: boolean;
  readonly leaderEpoch: number;
  readonly localLog: {
    readonly config?: typeof DEFAULT_CONFIG;
    readonly durableLogStartOffset?: number;
    readonly logStartOffset?: number;
    readonly logEndOffset?: number;
    readonly flushedOffset: number;
    readonly syncedOffset?: number;
    readonly isQuiet: boolean;
  };
}

/** Nodes 1 and 2 are in-sync replicas of two partitions. The test sets their content before each check. */
function watched() {
  const found: string[] = [];
  const held = new Map<string, Replica>();
  let deletedBefore = 0;
  const image = { offset: 100 };
  const partitionStates = [0, 1].map((partition) => {
    return {
      topic: RECORD_TOPIC,
      topicId: 'id',
      partition,
      leader: 1,
      leaderEpoch: 3,
      replicas: [1, 2],
      isr: [1, 2],
      elr: [],
    };
  });
  const nodes = [1, 2].map((id) => {
    const replicas = { partition: (_: string, partition: number) => held.get(`${id}/${partition}`) };
    return {
      id,
      key: { directoryId: `directory ${id}` },
      node: {
        image,
        replicas,
        partitionsOf: (topic: string) => (topic === RECORD_TOPIC ? partitionStates : []),
      },
    };
  });
  const world = {
    hosts: nodes,
    furthest: () => nodes[0]!.node,
    onCommitted: () => undefined,
    violations: { report: (checker: string) => void found.push(checker) },
  } as unknown as SimWorld;
  const checks = new ReplicaChecks(world, {
    deletedBefore: (name) => (name === 'records-0' ? deletedBefore : 0),
  });
  const has = (id: number, partition: number, replica: Partial<Replica>): void => {
    const log = { durableLogStartOffset: 0, flushedOffset: 10, isQuiet: true };
    held.set(`${id}/${partition}`, {
      highWatermark: 10,
      isLeader: false,
      leaderEpoch: 3,
      ...replica,
      localLog: { config: DEFAULT_CONFIG, syncedOffset: 0, ...(replica.localLog ?? log) },
    });
  };
  return {
    has,
    image,
    delete: (before: number): void => void (deletedBefore = before),
    check: (): readonly string[] => {
      checks.observe();
      return found.splice(0);
    },
  };
}

describe('replica checks', () => {
  it('detect two leaders in one epoch of a partition, even if not at the same time', () => {
    const { has, check } = watched();
    has(1, 0, { isLeader: true });
    has(2, 1, { isLeader: true });
    expect(check()).to.deep.equal([]);
    has(1, 0, {});
    has(2, 0, { isLeader: true, leaderEpoch: 4 });
    expect(check()).to.deep.equal([]);
    has(2, 0, { isLeader: true, leaderEpoch: 3 });
    expect(check()).to.deep.equal(['two-leaders-in-epoch']);
  });

  it('detect a possible leader with deleted records', () => {
    const { has, check, delete: deleteBefore } = watched();
    const log = { durableLogStartOffset: 5, flushedOffset: 10, isQuiet: true };
    has(1, 0, { localLog: log });
    has(2, 0, { localLog: log });
    has(1, 1, {});
    deleteBefore(5);
    expect(check()).to.deep.equal([]);
    has(2, 0, { localLog: { ...log, durableLogStartOffset: 4 } });
    expect(check()).to.deep.equal(['deleted-record-back']);
  });

  it('detect a replica that has forgotten a deletion, unless it is empty', () => {
    const { has, check, delete: deleteBefore } = watched();
    const log = {
      durableLogStartOffset: 5,
      logStartOffset: 5,
      logEndOffset: 10,
      flushedOffset: 10,
      isQuiet: true,
    };
    has(1, 0, { localLog: log });
    deleteBefore(5);
    expect(check()).to.deep.equal([]);
    has(1, 0, { localLog: { ...log, logStartOffset: 0, logEndOffset: 0 } });
    expect(check()).to.deep.equal([]);
    has(1, 0, { localLog: { ...log, logStartOffset: 0 } });
    expect(check()).to.deep.equal(['deleted-record-back']);
  });

  it('detect a possible leader without committed records, also after the leader is gone', () => {
    const { has, check } = watched();
    has(1, 0, { isLeader: true });
    expect(check()).to.deep.equal([]);
    has(1, 0, { highWatermark: 0 });
    has(2, 0, { highWatermark: 0, localLog: { flushedOffset: 9, isQuiet: true } });
    has(2, 1, { highWatermark: 0, localLog: { flushedOffset: 9, isQuiet: true } });
    expect(check()).to.deep.equal(['in-sync-behind']);
    has(2, 0, { highWatermark: 0, localLog: { flushedOffset: 9, isQuiet: false } });
    expect(check()).to.deep.equal(['high-watermark-cut']);
  });

  it('wait while only nodes with older metadata are running', () => {
    const { has, check, image } = watched();
    has(1, 0, { isLeader: true });
    expect(check()).to.deep.equal([]);
    has(2, 0, { highWatermark: 0, localLog: { flushedOffset: 9, isQuiet: true } });
    image.offset = 99;
    expect(check()).to.deep.equal([]);
    image.offset = 100;
    expect(check()).to.deep.equal(['in-sync-behind']);
  });
});
