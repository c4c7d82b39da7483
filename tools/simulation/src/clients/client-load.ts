// A workload of production clients: producers, consumer groups that subscribe by name and by pattern, an
// application that reads everything, and an administrator who deletes, creates and extends topics, revokes
// permissions and restarts readers. The seed determines everything. After `stopFaults` all topics exist and
// can be read, and `missing` returns what has not finished yet.

import { partitionName } from '@tidemark/core';
import { CLIENT_TOPIC_PREFIX } from '../cluster/checkers/client-history.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { ApplicationLoad, ApplicationLoadOptions } from './application-load.ts';
import { ClientNetwork } from './client-network.ts';
import { CommitTransactionLoad } from './commit-transaction-load.ts';
import { ConnectLoad } from './connect-load.ts';
import { CopyLoad, type CopyLoadOptions } from './copy-load.ts';
import { DeliveryHistory } from './delivery-history.ts';
import { enabledExpectations, type Expectation } from './expectations.ts';
import { FlowLoad } from './flow-load.ts';
import { GatewayJobLoad } from './gateway-job-load.ts';
import { GatewayReadLoad } from './gateway-read-load.ts';
import { JobEventLoad } from './job-event-load.ts';
import type { GroupProtocolChoice } from './group-protocol.ts';
import { GroupReader, type ReaderMode } from './group-reader.ts';
import { MemoryLoad } from './memory-load.ts';
import { OverloadLoad, type OverloadOptions } from './overload-load.ts';
import { PartitionOwnerHistory } from './partition-owner-history.ts';
import { ProduceLoad } from './produce-load.ts';
import { QueueLoad, type QueueLoadOptions } from './queue-load.ts';
import { RoutingLoad, type RoutingLoadOptions } from './routing-load.ts';
import { ScheduleLoad, type ScheduleLoadOptions } from './schedule-load.ts';
import { TopicChanges } from './topic-changes.ts';
import { TopicWriter } from './topic-writer.ts';

export interface ClientLoadOptions {
  /** 0: also no groups that read them. */
  readonly topics: number;
  readonly partitions: number;
  readonly membersPerGroup: number;
  /** Average time between two records of a topic in milliseconds. */
  readonly pauseMs: number;
  /** Maximum number of records that a producer sends at once. Default: 1. */
  readonly burst?: number | undefined;
  /** Time between two changes of topics, permissions or readers in milliseconds. */
  readonly changePauseMs: number;
  /** Time between two connection faults in milliseconds. Undefined: no faults. */
  readonly faultPauseMs: number | undefined;
  /**
   * The protocol of the groups. `both`: each member chooses at every start. Undefined, also in older saved
   * runs: classic.
   */
  readonly protocol?: GroupProtocolChoice | undefined;
  /** A copy job with transactions. Undefined, also in older saved runs: none. */
  readonly copies?: CopyLoadOptions | undefined;
  /** A share group. Undefined, also in older saved runs: none. */
  readonly queue?: QueueLoadOptions | undefined;
  /** Scheduled records. Undefined, also in older saved runs: none. */
  readonly later?: ScheduleLoadOptions | undefined;
  /** Groups with bindings. Undefined, also in older saved runs: none. */
  readonly routing?: RoutingLoadOptions | undefined;
  /** Queues of `connect()` in namespaces. Undefined, also in older saved runs: none. */
  readonly connect?: ApplicationLoadOptions | undefined;
  /** Clients of RecordService and QueueService. Undefined, also in older saved runs: none. */
  readonly gateway?: ApplicationLoadOptions | undefined;
  readonly results?: ApplicationLoadOptions | undefined;
  readonly commits?: ApplicationLoadOptions | undefined;
  readonly flows?: ApplicationLoadOptions | undefined;
  /** Clients that compete for the memory of brokers with small limits. */
  readonly memory?: ApplicationLoadOptions | undefined;
  /** Requests take time, calls are refused, and a client floods the brokers. */
  readonly overload?: OverloadOptions | undefined;
}

const PATTERN = new RegExp(`^${CLIENT_TOPIC_PREFIX}`);
/** An error that last occurred this long ago is considered resolved. */
const ERRORS_END_MS = 1_500;

export class ClientLoad {
  readonly #world: SimWorld;
  readonly #prng: SimPrng;
  readonly #options: ClientLoadOptions;
  readonly #network: ClientNetwork;
  readonly #history: DeliveryHistory;
  readonly #changes: TopicChanges;
  readonly #writers: readonly TopicWriter[];
  readonly #readers: GroupReader[] = [];
  readonly #expected: ReadonlySet<Expectation> = enabledExpectations();
  /** Current subscription of the group that subscribes by name. */
  #named: readonly string[];
  readonly #copies: CopyLoad | undefined;
  readonly #queue: QueueLoad | undefined;
  readonly #later: ScheduleLoad | undefined;
  readonly #routing: RoutingLoad | undefined;
  readonly #overload: OverloadLoad | undefined;
  readonly #applications: ApplicationLoad[] = [];
  #faultsStopped = false;

  constructor(world: SimWorld, options: ClientLoadOptions, prng: SimPrng) {
    this.#world = world;
    this.#options = options;
    this.#prng = prng;
    this.#history = new DeliveryHistory(world.violations.report);
    this.#network = new ClientNetwork(world, prng.fork('network'));
    this.#network.observers.push(
      new PartitionOwnerHistory(world.violations.report, () => world.clock.monotonicMs()),
    );
    if (options.overload !== undefined) {
      this.#overload = new OverloadLoad(world, this.#network, options.overload, prng.fork('overload'));
      this.#applications.push(this.#overload);
    }
    const topics = Array.from({ length: options.topics }, (_, at) => `${CLIENT_TOPIC_PREFIX}${at + 1}`);
    this.#named = topics;
    this.#changes = new TopicChanges(world, this.#network, topics, options.partitions, prng.fork('admin'));
    this.#writers = topics.map(
      (topic) => new TopicWriter(world, this.#network, this.#history, topic, prng.fork(topic)),
    );
    if (topics.length > 0) {
      this.#addGroup('named', { how: 'subscribe', topics: () => this.#named }, 'earliest');
      this.#addGroup('pattern', { how: 'subscribe', topics: () => PATTERN }, 'earliest');
      this.#addGroup('latest', { how: 'subscribe', topics: () => topics }, 'latest');
      this.#addGroup('everything', { how: 'assign-all', topics: () => PATTERN }, 'earliest');
    }
    if (options.copies !== undefined) {
      this.#copies = new CopyLoad(
        world,
        this.#network,
        { protocol: options.protocol, ...options.copies },
        prng.fork('copies'),
      );
    }
    if (options.queue !== undefined) {
      this.#queue = new QueueLoad(world, this.#network, options.queue, prng.fork('queue'));
    }
    if (options.later !== undefined) {
      this.#later = new ScheduleLoad(world, this.#network, options.later, prng.fork('later'));
    }
    if (options.routing !== undefined) {
      this.#routing = new RoutingLoad(world, this.#network, options.routing, prng.fork('routing'));
    }
    if (options.connect !== undefined) {
      this.#applications.push(new ConnectLoad(world, this.#network, options.connect, prng.fork('connect')));
    }
    if (options.results !== undefined) {
      this.#applications.push(new JobEventLoad(world, this.#network, options.results, prng.fork('results')));
    }
    if (options.commits !== undefined) {
      this.#applications.push(
        new CommitTransactionLoad(world, this.#network, options.commits, prng.fork('commits')),
      );
    }
    if (options.flows !== undefined) {
      this.#applications.push(new FlowLoad(world, this.#network, options.flows, prng.fork('flows')));
    }
    if (options.memory !== undefined) {
      this.#applications.push(new MemoryLoad(world, this.#network, options.memory, prng.fork('memory')));
    }
    if (options.gateway !== undefined) {
      this.#applications.push(new ProduceLoad(world, this.#network, options.gateway, prng.fork('produce')));
      this.#applications.push(
        new GatewayReadLoad(world, this.#network, options.gateway, prng.fork('gateway')),
      );
      this.#applications.push(
        new GatewayJobLoad(world, this.#network, options.gateway, prng.fork('gateway jobs')),
      );
    }
  }

  start(): void {
    const { topics, changePauseMs, faultPauseMs, pauseMs, burst } = this.#options;
    void this.#changes.createAll();
    for (const reader of this.#readers) reader.start();
    for (const writer of this.#writers) writer.start(pauseMs, burst);
    this.#copies?.start();
    this.#queue?.start();
    this.#later?.start();
    void this.#routing?.start();
    for (const each of this.#applications) each.start();
    if (topics > 0) this.#every(changePauseMs, () => this.#change());
    if (faultPauseMs !== undefined) this.#every(faultPauseMs, () => this.#fault());
  }

  /** Ends all faults and changes. */
  stopFaults(): void {
    this.#faultsStopped = true;
    this.#network.heal();
    this.#named = this.#changes.topics;
    // Only these readers: for others a new subscription would hide that they missed a change.
    for (const reader of this.#readers) if (reader.name.startsWith('named')) reader.resubscribe();
    void this.#changes.settle(this.#options.topics > 0 && this.#expected.has('forbidden-topic-apart'));
    for (const writer of this.#writers) writer.finish();
    this.#copies?.stopFaults();
    this.#queue?.stopFaults();
    this.#later?.stopFaults();
    this.#routing?.stopFaults();
    for (const each of this.#applications) each.stopFaults();
  }

  /** What has not finished yet, or undefined. */
  get missing(): string | undefined {
    const { changes, writers } = { changes: this.#changes, writers: this.#writers };
    if (!changes.isSettled) return `a change to topics (${changes.underWay})`;
    const busy = writers.find(({ isDone }) => !isDone);
    if (busy !== undefined) return `an acknowledgement for ${busy.topic} (${busy.lastFailure})`;
    const behind = this.#history.missing(
      (topic) => this.#idOf(topic),
      (topic) => changes.isReadable(topic),
    );
    if (behind !== undefined) return behind;
    if (changes.forbidden !== undefined) {
      void changes.allow();
      return `reading ${changes.forbidden} again`;
    }
    const failing = this.#readers
      .map((reader) => reader.errorWithin(ERRORS_END_MS))
      .find((error) => error !== undefined);
    return (
      failing ??
      this.#copies?.missing ??
      this.#queue?.missing ??
      this.#later?.missing ??
      this.#routing?.missing ??
      this.#applications.find(({ missing }) => missing !== undefined)?.missing
    );
  }

  get deliveries(): number {
    return this.#history.deliveries;
  }

  check(): void {
    this.#history.checkOrder();
    this.#copies?.check();
    this.#queue?.check();
    this.#later?.check();
    this.#routing?.check();
    this.#world.clock.trace.note('clients', this.#history.acknowledged, this.#history.deliveries);
  }

  /** Call this when the cluster has healed. */
  async runTrial(): Promise<void> {
    await this.#overload?.runTrial();
  }

  #addGroup(group: string, reading: ReaderMode, reset: 'earliest' | 'latest'): void {
    const isLatest = reset === 'latest';
    this.#history.addGroup({
      name: group,
      wants: () => true,
      mustRead: (topicId) => {
        const isFirst = this.#changes.isFirst(topicId);
        const commits = reading.how === 'subscribe';
        if (commits && !isFirst && !this.#expected.has('offsets-by-topic-id')) return false;
        if (!isLatest) return true;
        if (!this.#expected.has('recreated-topic-from-start')) return false;
        // Only members with the classic protocol know such a topic, until they can commit an offset. Another
        // protocol then forgets it.
        if (this.#options.protocol === 'both' && this.#changes.wasForbidden(topicId)) return false;
        // Members that started later found the topic and may have started at its end.
        return members.some(
          ({ assignedSinceMs }) =>
            assignedSinceMs !== undefined && this.#changes.createdAfter(topicId, assignedSinceMs),
        );
      },
    });
    const members: GroupReader[] = [];
    const count = reading.how === 'subscribe' ? this.#options.membersPerGroup : 1;
    for (let member = 1; member <= count; member++) {
      const name = `${group}-${member}`;
      const options = { group, name, reading, reset, protocol: this.#options.protocol };
      const prng = this.#prng.fork(name);
      members.push(new GroupReader(this.#world, this.#network, this.#history, options, prng));
    }
    this.#readers.push(...members);
  }

  #idOf(topic: string): string | undefined {
    return this.#world.furthest()?.partitionsOf(topic)[0]?.topicId;
  }

  #change(): void {
    const prng = this.#prng;
    switch (prng.below(6)) {
      case 0:
      case 1:
        void this.#changes.recreate();
        return;
      case 2:
        void this.#extend();
        return;
      case 3:
        if (this.#expected.has('forbidden-topic-apart')) void this.#changes.forbid(200 + prng.below(2_000));
        else void this.#extend();
        return;
      case 4: {
        const topics = this.#changes.topics;
        this.#named = this.#named.length === topics.length ? topics.slice(0, 1) : topics;
        for (const reader of this.#readers) if (reader.name.startsWith('named')) reader.resubscribe();
        return;
      }
      default: {
        const reader = this.#readers[prng.below(this.#readers.length)]!;
        const how = prng.chance(2) ? 'kill' : 'close';
        void reader.stop(how).then(() => this.#world.clock.after(prng.below(500), () => reader.start()));
      }
    }
  }

  /** Adds a partition to a topic, then writes a record to it by partition number. */
  #extend(): Promise<void> {
    return this.#changes.extend(async (topic, partition) => {
      if (!this.#expected.has('new-partition-by-number')) return;
      const writer = this.#writers.find((each) => each.topic === topic);
      const error = await writer?.write(partition);
      if (error?.startsWith('INVALID_PARTITIONS') !== true) return;
      this.#world.violations.report(
        'client-refused',
        `${partitionName(topic, partition)} was just added: ${error}`,
      );
    });
  }

  #fault(): void {
    const prng = this.#prng;
    const own = [...this.#readers, ...this.#writers, this.#changes].map(({ name }) => name);
    const clients = [
      ...own,
      ...(this.#copies?.clients ?? []),
      ...(this.#queue?.clients ?? []),
      ...(this.#later?.clients ?? []),
      ...(this.#routing?.clients ?? []),
      ...this.#applications.flatMap((each) => each.clients),
    ];
    const name = clients[prng.below(clients.length)]!;
    if (prng.chance(3)) {
      this.#network.reset(name);
      return;
    }
    const { addresses } = this.#network;
    const address = addresses[prng.below(addresses.length)]!;
    this.#network.cut(name, address);
    this.#world.clock.after(50 + prng.below(3_000), () => this.#network.heal(name, address));
  }

  #every(pauseMs: number, work: () => void): void {
    this.#world.clock.after((this.#prng.below(2_000) * pauseMs) / 1_000, () => {
      if (this.#faultsStopped) return;
      work();
      this.#every(pauseMs, work);
    });
  }
}
