// Applies the rule for stored state (`stored-state.ts` in core) to the state that the leader of a partition
// keeps in memory: groups, transactional IDs, share partitions, schedules and job IDs.
//
// Contract: a partition's state is charged to every broker that has a replica of it. A broker can therefore
// lead all its replicas, whichever others are down. `StateLimiter` exchanges the sizes between the brokers.

import { type CodecValue, integer, struct, uuid } from '@tidemark/codec';
import { ImageSize, type MetadataImage, replicaBytes } from '@tidemark/controller';
import {
  MAX_INT32,
  type BrokerId,
  type Clock,
  failure,
  type Failure,
  OFFSETS_TOPIC,
  type PartitionIndex,
  partitionName,
  SCHEDULES_TOPIC,
  SHARE_STATE_TOPIC,
  stateFullFailure,
  type StateGrowth,
  stateLimitBytes,
  type TopicId,
  type TopicIdPartition,
  TRANSACTIONS_TOPIC,
} from '@tidemark/core';

export const partitionSizeCodec = struct({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
  sizeBytes: integer(Number.MAX_SAFE_INTEGER),
});
export type PartitionSize = CodecValue<typeof partitionSizeCodec>;

export interface StateMemoryOptions {
  readonly self: BrokerId;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly image: () => MetadataImage;
  readonly imageSize?: ImageSize;
  /** `state.max.bytes` without the part for producers. */
  readonly capacityBytes: number;
  /** The size of the local log of a partition. 0 if there is none. */
  readonly logBytes?: (topic: string, partition: PartitionIndex) => number;
  /** Called for each rejection because of the limit. */
  readonly onRejected?: (failed: Failure) => void;
}

/** The state of a partition in this broker's memory, during one leadership. It begins as loading. */
export interface HeldState {
  /** Reports the present size, which may exceed the limit. */
  resize(sizeBytes: number): void;
  /** Called when loading has ended, so that the size is that of the whole state. */
  loaded(): void;
  /**
   * Called when loading was given up and its memory was dropped. `load` is called when more than
   * `neededBytes` are free, and no other partition is loading.
   */
  postpone(neededBytes: number, load: () => void): void;
  /** Must be the last call. Later ones are ignored. */
  release(): void;
}

export interface StateUsage {
  /** What this broker is charged for, by kind, in bytes. */
  readonly kinds: Readonly<Record<string, number>>;
  readonly usedBytes: number;
  /** New entries are rejected above this value. */
  readonly limitBytes: number;
  /** The partitions that this broker leads, but whose state does not fit into its memory. */
  readonly unloaded: readonly string[];
  readonly rejectedCount: number;
  /** The key of the largest entry in `kinds`. */
  readonly largestKind: string;
}

interface Account {
  readonly id: BrokerId;
  readonly capacityBytes: number;
  usedBytes: number;
  /** An estimate for the partitions whose size no leader has reported yet. */
  unknownBytes: number;
}

interface KnownSize extends TopicIdPartition {
  sizeBytes: number;
  reportedMs: number;
  /** The accounts of the partition's replicas. */
  accounts: readonly Account[];
}

interface Hold extends TopicIdPartition {
  sizeBytes: number;
  /** Undefined until the partition is loaded. */
  known: KnownSize | undefined;
  postponed: { readonly neededBytes: number; readonly load: () => void } | undefined;
}

/** Map from each topic with coordinators to the name of its state in metrics. */
const COORDINATOR_KINDS: ReadonlyMap<string, string> = new Map([
  [OFFSETS_TOPIC, 'groups'],
  [TRANSACTIONS_TOPIC, 'transactions'],
  [SHARE_STATE_TOPIC, 'share-partitions'],
  [SCHEDULES_TOPIC, 'schedules'],
]);
/** Until its leader has reported, a partition is assumed to have this many bytes of state per byte of log. */
const UNKNOWN_FACTOR = 16;
/** Brokers exchange no sizes while each uses less than this part of its capacity. */
const NEGLIGIBLE_PART = 1 / 64;
/** A broker can always add this part of the capacity between two exchanges. */
const MIN_ALLOWANCE_PART = 1 / 512;
/** A broker that is charged more than this part of its capacity is taken to have lost memory. */
const MAX_OVERFILLED_PART = 9 / 8;
/** A new leader loads job IDs only when they are needed. Their last size counts for this long, in ms. */
const JOB_IDS_KEPT_MS = 300_000;

const UNMEASURED = failure(
  'COORDINATOR_LOAD_IN_PROGRESS',
  'the brokers are measuring their stored state, which may be close to its limit: try again',
);

export class StateMemory {
  /** Called when the sizes should be exchanged at once. */
  onExchangeDue: (() => void) | undefined;
  readonly #options: StateMemoryOptions;
  readonly #imageSize: ImageSize;
  readonly #known = new Map<string, KnownSize>();
  readonly #holds = new Set<Hold>();
  readonly #postponed = new Set<Hold>();
  #accounts = new Map<BrokerId, Account>();
  /** The image from which `#accounts` was computed. */
  #image: MetadataImage | undefined;
  /** The sum of `#holds`. */
  #heldBytes = 0;
  /** The sum of all growth on this broker, and the part of it that the other brokers have been told. */
  #grownBytes = 0;
  #exchangedBytes = 0;
  #rejectedCount = 0;

  constructor(options: StateMemoryOptions) {
    this.#options = options;
    this.#imageSize = options.imageSize ?? new ImageSize();
  }

  /** The memory that is really free on this broker, in bytes. A load must stop if it is negative. */
  get freeBytes(): number {
    const { self, capacityBytes } = this.#options;
    const image = this.#options.image();
    return capacityBytes - this.#imageSize.metadataBytes(image) - replicaBytes(image, self) - this.#heldBytes;
  }

  /**
   * Whether only `decided` growth is left on some broker. Share partitions must then keep their states small.
   * As in `check`, another broker that was restarted with too little memory does not count.
   */
  get isFull(): boolean {
    this.#currentImage();
    return [...this.#accounts.values()].some(
      ({ id, capacityBytes, usedBytes }) =>
        usedBytes > stateLimitBytes(capacityBytes, 'required') &&
        (id === this.#options.self || usedBytes <= capacityBytes * MAX_OVERFILLED_PART),
    );
  }

  /** Returns the error if `addedBytes` more do not fit into the state of the partition. */
  check(partition: TopicIdPartition, addedBytes: number, growth: StateGrowth): Failure | undefined {
    if (growth === 'decided') return undefined;
    const accounts = this.#accountsOf(partition);
    // A broker that was restarted with less memory cannot load everything anyway. It stops new entries, but
    // not the applications that run on the other brokers.
    const isExempt = growth !== 'new' && accounts.some((each) => each.usedBytes <= each.capacityBytes);
    let error: Failure | undefined;
    for (const { id, capacityBytes, usedBytes, unknownBytes } of accounts) {
      if (
        isExempt &&
        usedBytes > capacityBytes &&
        (id !== this.#options.self || addedBytes <= this.freeBytes)
      )
        continue;
      const roomBytes = stateLimitBytes(capacityBytes, growth) - usedBytes;
      if (addedBytes > roomBytes)
        return this.#reject(stateFullFailure(id, addedBytes, capacityBytes, growth));
      if (growth === 'required') continue;
      // The other brokers fill the same room at the same time. Each takes only a part of it between two
      // exchanges, so that together they stay within it.
      const allowanceBytes = Math.max(
        roomBytes / (2 * this.#accounts.size),
        capacityBytes * MIN_ALLOWANCE_PART,
      );
      const unexchangedBytes = this.#accounts.size === 1 ? 0 : this.#grownBytes - this.#exchangedBytes;
      const mayBeFull = growth === 'new' && addedBytes > roomBytes - unknownBytes;
      if (mayBeFull || unexchangedBytes > allowanceBytes) error = UNMEASURED;
      if (mayBeFull || unexchangedBytes > allowanceBytes / 2) this.onExchangeDue?.();
    }
    return error;
  }

  /** Call this when this broker begins to load the state of a partition. */
  hold({ topicId, partition }: TopicIdPartition): HeldState {
    const hold: Hold = { topicId, partition, sizeBytes: 0, known: undefined, postponed: undefined };
    this.#holds.add(hold);
    const resize = (sizeBytes: number): void => {
      const addedBytes = sizeBytes - hold.sizeBytes;
      if (addedBytes === 0 || !this.#holds.has(hold)) return;
      hold.sizeBytes = sizeBytes;
      this.#heldBytes += addedBytes;
      if (hold.known === undefined) return;
      this.#grownBytes += Math.max(0, addedBytes);
      setSize(hold.known, sizeBytes);
    };
    return {
      resize,
      loaded: () => {
        if (!this.#holds.has(hold)) return;
        hold.known = this.#learn(hold);
        this.#loadNext();
      },
      postpone: (neededBytes, load) => {
        if (!this.#holds.has(hold)) return;
        resize(0);
        hold.postponed = { neededBytes, load };
        this.#postponed.add(hold);
        const knownBytes = this.#known.get(partitionName(topicId, partition))?.sizeBytes ?? 0;
        if (neededBytes > knownBytes) this.#learn({ topicId, partition, sizeBytes: neededBytes });
        this.#loadNext();
      },
      release: () => {
        // The size stays known, because the next leader will load the same state.
        if (hold.known !== undefined) hold.known.reportedMs = this.#options.clock.monotonicMs();
        this.#postponed.delete(hold);
        if (this.#holds.delete(hold)) this.#heldBytes -= hold.sizeBytes;
      },
    };
  }

  /** Call this about once a second. Returns whether there is enough state to make an exchange worthwhile. */
  update(): boolean {
    this.#recount();
    this.#loadNext();
    return [...this.#accounts.values()].some(
      ({ id, capacityBytes, unknownBytes }) =>
        this.#partitionBytes(id) + unknownBytes > capacityBytes * NEGLIGIBLE_PART,
    );
  }

  /** The sizes of the partitions that this broker leads, except those that it is loading. */
  sizes(): readonly PartitionSize[] {
    return [...this.#holds].flatMap(({ topicId, partition, known, postponed }) => {
      const isUnloaded = (postponed?.neededBytes ?? 0) > 0;
      const size = known ?? (isUnloaded ? this.#known.get(partitionName(topicId, partition)) : undefined);
      return size === undefined ? [] : [{ topicId, partition, sizeBytes: size.sizeBytes }];
    });
  }

  /** Takes the result of another broker's `sizes`. A former leader's size is ignored. */
  report(from: BrokerId, sizes: readonly PartitionSize[]): void {
    const image = this.#options.image();
    for (const size of sizes)
      if (image.topicById(size.topicId)?.partitions[size.partition]?.leader === from) this.#learn(size);
  }

  /** Call this before `sizes` is sent to all other brokers, and call the result when they have responded. */
  beginExchange(): () => void {
    const grownBytes = this.#grownBytes;
    return () => (this.#exchangedBytes = grownBytes);
  }

  /** See `SessionsView.partitionStateBytes`. */
  get partitionStateBytes(): number {
    return this.#partitionBytes(this.#options.self);
  }

  get usage(): StateUsage {
    const { self, capacityBytes } = this.#options;
    const image = this.#currentImage();
    const kinds = new Map([...COORDINATOR_KINDS.values(), 'job-ids'].map((kind) => [kind, 0]));
    for (const { topicId, sizeBytes, accounts } of this.#known.values()) {
      const kind = COORDINATOR_KINDS.get(image.topicById(topicId)?.name ?? '') ?? 'job-ids';
      if (accounts.some(({ id }) => id === self)) kinds.set(kind, kinds.get(kind)! + sizeBytes);
    }
    kinds.set('metadata', this.#imageSize.metadataBytes(image)).set('replicas', replicaBytes(image, self));
    return {
      kinds: Object.fromEntries(kinds),
      largestKind: [...kinds].reduce((largest, each) => (each[1] > largest[1] ? each : largest))[0],
      usedBytes: this.#accounts.get(self)?.usedBytes ?? 0,
      limitBytes: stateLimitBytes(capacityBytes, 'new'),
      unloaded: [...this.#holds]
        .filter(({ postponed }) => (postponed?.neededBytes ?? 0) > 0)
        .map(({ topicId, partition }) => partitionName(image.topicById(topicId)?.name ?? topicId, partition)),
      rejectedCount: this.#rejectedCount,
    };
  }

  #reject(failed: Failure): Failure {
    this.#rejectedCount++;
    this.#options.onRejected?.(failed);
    return failed;
  }

  /** Loads one postponed partition at a time, so that its peak has all the free memory. */
  #loadNext(): void {
    // This runs after every load, and thousands of partitions can load at once.
    if (this.#postponed.size === 0) return;
    const image = this.#options.image();
    const freeBytes = Math.max(1, this.freeBytes);
    let next: Hold | undefined;
    for (const hold of this.#holds) {
      const { topicId, known, postponed } = hold;
      if (postponed !== undefined) next ??= postponed.neededBytes < freeBytes ? hold : undefined;
      // The load of job IDs is not waited for, because it may itself wait for a postponed coordinator.
      else if (known === undefined && COORDINATOR_KINDS.has(image.topicById(topicId)?.name ?? '')) return;
    }
    if (next === undefined) return;
    const { load } = next.postponed!;
    next.postponed = undefined;
    this.#postponed.delete(next);
    load();
  }

  #learn({ topicId, partition, sizeBytes }: PartitionSize): KnownSize {
    const key = partitionName(topicId, partition);
    let known = this.#known.get(key);
    if (known === undefined) {
      known = { topicId, partition, sizeBytes: 0, reportedMs: 0, accounts: [] };
      this.#known.set(key, known);
      // The estimate for this partition is replaced, so the accounts must be computed again.
      this.#image = undefined;
    }
    known.reportedMs = this.#options.clock.monotonicMs();
    setSize(known, sizeBytes);
    return known;
  }

  #partitionBytes(id: BrokerId): number {
    const image = this.#currentImage();
    const usedBytes = this.#accounts.get(id)?.usedBytes ?? 0;
    return Math.max(0, usedBytes - this.#imageSize.metadataBytes(image) - replicaBytes(image, id));
  }

  #accountsOf({ topicId, partition }: TopicIdPartition): readonly Account[] {
    const replicas = this.#currentImage().topicById(topicId)?.partitions.at(partition)?.replicas ?? [];
    const accounts: Account[] = [];
    for (const id of replicas) {
      const account = this.#accounts.get(id);
      if (account !== undefined) accounts.push(account);
    }
    return accounts;
  }

  #currentImage(): MetadataImage {
    if (this.#image !== this.#options.image()) this.#recount();
    return this.#image!;
  }

  #recount(): void {
    const { self, clock, logBytes } = this.#options;
    const image = (this.#image = this.#options.image());
    const metadataBytes = this.#imageSize.metadataBytes(image);
    const capacities = new Map(
      image.brokers().map(({ id, stateCapacityBytes = Infinity }) => [id, stateCapacityBytes]),
    );
    // The image may still have the registration of this broker's previous process.
    capacities.set(self, this.#options.capacityBytes);
    this.#accounts = new Map();
    for (const [id, capacityBytes] of capacities)
      this.#accounts.set(id, {
        id,
        capacityBytes,
        usedBytes: metadataBytes + replicaBytes(image, id),
        unknownBytes: 0,
      });
    const nowMs = clock.monotonicMs();
    for (const { known } of this.#holds) if (known !== undefined) known.reportedMs = nowMs;
    for (const [key, known] of this.#known) {
      const topic = image.topicById(known.topicId);
      const isExpired =
        nowMs - known.reportedMs > JOB_IDS_KEPT_MS && !COORDINATOR_KINDS.has(topic?.name ?? '');
      known.accounts = isExpired ? [] : this.#accountsOf(known);
      if (known.accounts.length === 0) this.#known.delete(key);
      for (const account of known.accounts) account.usedBytes += known.sizeBytes;
    }
    for (const name of COORDINATOR_KINDS.keys()) {
      const topic = image.topicByName(name);
      for (const { partition, leader } of topic?.partitions ?? []) {
        // A partition without a leader may stay offline for long, and must not block new entries meanwhile.
        if (leader === -1 || this.#known.has(partitionName(topic!.id, partition))) continue;
        const unknownBytes = UNKNOWN_FACTOR * (logBytes?.(name, partition) ?? 0);
        if (unknownBytes === 0) continue;
        for (const account of this.#accountsOf({ topicId: topic!.id, partition }))
          account.unknownBytes += unknownBytes;
      }
    }
  }
}

function setSize(known: KnownSize, sizeBytes: number): void {
  for (const account of known.accounts) account.usedBytes += sizeBytes - known.sizeBytes;
  known.sizeBytes = sizeBytes;
}
