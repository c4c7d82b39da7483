// A controller with its image for tests. The records of each command are encoded, decoded and replayed, as on
// a real node.

import { brokerConfigs, describeProblems, resolveConfig, type BrokerConfig } from '@tidemark/config';
import {
  applyRecords,
  BrokerSessions,
  Controller,
  decodeMetadataRecord,
  dueTasks,
  encodeMetadataRecord,
  INITIAL_TASK_STATE,
  checkImageInvariants,
  MetadataImage,
  type ControllerCommand,
  type PeriodicTaskState,
  type CommandResult,
  type HeartbeatCommand,
  type HeartbeatResponse,
  type MetadataRecord,
  type NewTopic,
  type ResponseTo,
} from '@tidemark/controller';
import {
  METADATA_VERSION_LEVEL,
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type Offset,
  type Prng,
} from '@tidemark/core';

/** Marsaglia's xorshift32: sufficiently random for tests, and reproducible. */
export function seededPrng(seed: number): Prng {
  let state = Math.imul(seed + 1, 0x9e3779b1) | 1;
  const uint32 = () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
  return {
    uint32,
    below: (bound) => uint32() % bound,
    bytes: (length) => Uint8Array.from({ length }, () => uint32() & 0xff),
  };
}

/** A level of `metadata.version` that exists only in tests. */
export const TEST_LEVEL = METADATA_VERSION_LEVEL + 1;
export const SESSION_MS = 9000;
export const CLUSTER_ID = 'test-cluster';

export class TestCluster {
  image = MetadataImage.empty();
  nowMs = 1_000_000;
  /**
   * Flush policy that brokers report when they register, and their disks. By default, a broker's disk has the
   * broker's number.
   */
  flushPolicy: 'ack' | 'os' = 'os';
  /** The port with which brokers register. */
  port = 9290;
  readonly disks = new Map<number, number>();
  /** The `host.id` with which a broker registers. */
  readonly hostIds = new Map<number, string>();
  /** The memory for stored state with which brokers register. */
  stateCapacityBytes: number | undefined;
  /** The brokers that report a lost journal when they register. */
  readonly lostJournals = new Set<number>();
  readonly sessions = new BrokerSessions(SESSION_MS, 500);
  /** Records of the last command. */
  records: readonly MetadataRecord[] = [];
  readonly config: BrokerConfig;
  onRecords: (records: readonly MetadataRecord[]) => void = () => undefined;
  readonly #controller: Controller;
  #tasks: PeriodicTaskState = INITIAL_TASK_STATE;
  readonly #prng: Prng;

  constructor(file = '', seed = 1, initialLevel = METADATA_VERSION_LEVEL) {
    const resolved = resolveConfig(brokerConfigs, { file });
    if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
    this.config = resolved.config;
    this.#controller = new Controller(resolved.config, TEST_LEVEL, initialLevel);
    this.#prng = seededPrng(seed);
  }

  /** A cluster with the unfenced brokers 1 to `count`. `rackOf` returns their racks. */
  static withBrokers(
    count: number,
    { file = '', rackOf = (_: number): string => '', seed = 1 } = {},
  ): TestCluster {
    const cluster = new TestCluster(file, seed);
    cluster.must({ type: 'registerCluster', clusterId: CLUSTER_ID });
    for (let id = 1; id <= count; id++) cluster.start(id, rackOf(id));
    return cluster;
  }

  run<C extends ControllerCommand>(command: C) {
    const base = (this.image.offset + 1) as Offset;
    const before = this.image;
    const { image, nowMs, sessions } = this;
    const result = this.#controller.handle(command, {
      image,
      nextOffset: base,
      prng: this.#prng,
      wallMs: nowMs,
      nowMs,
      sessions,
    });
    if (this.image !== before) throw new Error('a handler changed the image');
    this.records = result.ok ? result.records.map(throughCodec) : [];
    this.image = applyRecords(this.image, this.records, base);
    this.onRecords(this.records);
    const violations = checkImageInvariants(this.image, before);
    if (violations.length > 0) throw new Error(`${command.type}: ${violations.join('; ')}`);
    return result;
  }

  /** Returns the response. Throws if the whole command fails. */
  must<C extends ControllerCommand>(command: C): ResponseTo<C> {
    const result = this.run(command);
    if (!result.ok) throw new Error(`${result.error}: ${result.message}`);
    return result.response;
  }

  /** Registers and unfences the broker. Returns its epoch. */
  start(id: number, rack = '', incarnation = this.#prng.uint32()): BrokerEpoch {
    const { brokerEpoch } = this.register(id, rack, incarnation);
    this.must({ type: 'unfenceBroker', brokerId: id as BrokerId, brokerEpoch });
    return brokerEpoch;
  }

  register(id: number, rack = '', incarnation = this.#prng.uint32(), previousBrokerEpoch: number = -1) {
    const result = this.tryRegister(id, rack, incarnation, previousBrokerEpoch);
    if (!result.ok) throw new Error(`${result.error}: ${result.message}`);
    return result.response;
  }

  tryRegister(id: number, rack = '', incarnation = this.#prng.uint32(), previousBrokerEpoch: number = -1) {
    return this.run({
      type: 'registerBroker',
      clusterId: CLUSTER_ID,
      brokerId: id as BrokerId,
      incarnationId: uuid(incarnation),
      endpoints: [{ name: 'CLIENT', host: `broker-${id}`, port: this.port }],
      rack,
      directoryId: uuid(this.disks.get(id) ?? id),
      previousBrokerEpoch: previousBrokerEpoch as BrokerEpoch | -1,
      flushPolicy: this.flushPolicy,
      hostId: this.hostIds.get(id),
      stateCapacityBytes: this.stateCapacityBytes,
      hasLostJournal: this.lostJournals.has(id) || undefined,
    });
  }

  /**
   * Sends a heartbeat and extends the session like the runtime. The broker is caught up unless
   * `appliedOffset` is lower.
   */
  heartbeat(id: number, wants: Partial<HeartbeatCommand> = {}): CommandResult<HeartbeatResponse> {
    const brokerId = id as BrokerId;
    const brokerEpoch = this.image.broker(id)?.epoch ?? (0 as BrokerEpoch);
    const appliedOffset = (this.image.offset + 1) as Offset;
    const command: HeartbeatCommand = {
      type: 'heartbeat',
      brokerId,
      brokerEpoch,
      wantFence: false,
      wantShutDown: false,
      appliedOffset,
      ...wants,
    };
    const result = this.run(command);
    if (result.ok) this.sessions.touch(brokerId, command.brokerEpoch, this.nowMs, command.appliedOffset);
    return result;
  }

  /** Runs all pending periodic tasks. Returns the types of their commands. */
  runDueTasks(limit = 100): string[] {
    const done: string[] = [];
    for (let round = 0; round < limit; round++) {
      const { commands, state } = dueTasks(this.image, this.sessions, this.nowMs, this.config, this.#tasks);
      this.#tasks = state;
      if (commands.length === 0) return done;
      for (const command of commands) {
        this.must(command);
        done.push(command.type);
      }
    }
    throw new Error(`duties do not end: ${done.slice(-5).join()}`);
  }

  get repairStatus(): PeriodicTaskState['repair'] {
    return this.#tasks.repair;
  }

  /** Another controller becomes active. It knows only the image. */
  failOver(): void {
    this.sessions.reset(this.image, this.nowMs);
    this.#tasks = INITIAL_TASK_STATE;
  }

  /** Advances the time while the brokers `ids` send heartbeats and periodic tasks are processed. */
  pass(ms: number, ...ids: readonly number[]): void {
    const end = this.nowMs + ms;
    while (this.nowMs < end) {
      this.nowMs = Math.min(end, this.nowMs + 2000);
      for (const id of ids) this.heartbeat(id);
      this.runDueTasks();
    }
  }

  fence(id: number): void {
    const brokerEpoch = this.image.broker(id)!.epoch;
    this.must({ type: 'fenceBroker', brokerId: id as BrokerId, brokerEpoch });
  }

  create(...topics: readonly (Partial<NewTopic> & { readonly name: string })[]) {
    return this.must({ type: 'createTopics', topics: topics.map(newTopic), validateOnly: false }).topics;
  }

  /** Returns the error of each topic, or 'ok'. */
  createErrors(...topics: readonly (Partial<NewTopic> & { readonly name: string })[]): string[] {
    return this.create(...topics).map((result) => (result.ok ? 'ok' : result.error));
  }

  partition(topic: string, index = 0) {
    return this.image.topicByName(topic)!.partitions[index]!;
  }
}

export function newTopic(topic: Partial<NewTopic> & { readonly name: string }): NewTopic {
  return { partitionCount: 0, replicationFactor: 0, assignments: [], configs: new Map(), ...topic };
}

export function uuid(n: number): string {
  const bytes = new Uint8Array(16);
  new DataView(bytes.buffer).setUint32(12, n);
  return topicIdFromBytes(bytes);
}

function throughCodec(record: MetadataRecord): MetadataRecord {
  const decoded = decodeMetadataRecord(encodeMetadataRecord(record));
  if (!decoded.ok) throw new Error(decoded.message);
  return decoded.record;
}
