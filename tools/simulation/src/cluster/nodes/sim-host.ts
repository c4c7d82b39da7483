// SimHost: one machine of a simulated cluster. Its disk and key-value store outlive its processes. A power
// failure loses unsynced data, a kill loses nothing, and a wipe loses everything, after which the node
// returns as a new replica (KIP-853).

import {
  type BufferPool,
  DiskError,
  type NetworkMessage,
  type NodeId,
  type Term,
  TidemarkError,
  type PeerEndpoint,
} from '@tidemark/core';
import { decodeMessage, type RaftObserver, type ReplicaKey } from '@tidemark/raft';
import { DiskHang } from '../../ports/disk-hang.ts';
import type { DiskOperation, InjectedFault } from '../../ports/disk-step.ts';
import type { FileDamage } from '../../ports/file-damage.ts';
import { NodeSimClock } from '../../ports/node-sim-clock.ts';
import { SimDisk, type SimDiskOptions } from '../../ports/sim-disk.ts';
import { SimKeyValueStore, type SimKeyValueStoreOptions } from '../../ports/sim-key-value.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { describeError } from '../../ports/stack-traces.ts';
import type { CrashMode } from '../../ports/state-after-crash.ts';
import { DamagedFiles } from '../faults/damaged-files.ts';
import { MACHINE_STEP, machineEndpoint, nodeOnMachine } from './addressed-network.ts';
import { simulatedBufferPool } from './sim-buffers.ts';
import type { NodeEnv, SimulatedNode } from './simulated-node.ts';
import type { WorldContext } from './world-context.ts';

/**
 * How a process ends: by a kill, which does not affect the disk, or by a power failure, whose mode decides
 * what survives.
 */
export type ProcessEndMode = CrashMode | 'kill';

/**
 * What hangs: some operations of both the disk and the store, all operations of one of them, or everything.
 */
export const hangScopes = ['syncs', 'writes', 'reads', 'log', 'store', 'everything'] as const;
export type HangScope = (typeof hangScopes)[number];

const hangingOperations: Partial<Record<HangScope, readonly DiskOperation[]>> = {
  syncs: ['sync', 'syncDirectory'],
  writes: ['write'],
  reads: ['read'],
};

interface Incarnation {
  readonly clock: NodeSimClock;
  readonly key: ReplicaKey;
  readonly leave: () => void;
  readonly prng: SimPrng;
  readonly buffers: BufferPool;
  isAlive: boolean;
  /** A clean shutdown has started. */
  isStopping: boolean;
  /**
   * The process has learned of the end of a hang of the disk or the store only after its shutdown started.
   */
  hasHungWhileStopping: boolean;
  /**
   * A hang has ended during the current pause. The timers of the process can run before it learns of that.
   */
  hasHungWhilePaused: boolean;
  node: SimulatedNode | undefined;
}

export const JOURNAL_PATH = 'journal/entries';

/** Downtime of a process that has ended itself, in milliseconds. */
const RESTART_MS = 100;

export class SimHost {
  readonly id: NodeId;
  /** The number of this host in the simulated network. */
  readonly machine: NodeId;
  readonly endpoint: PeerEndpoint;
  /** How often the cluster has made a process exit. */
  rejections = 0;
  readonly #world: WorldContext;
  readonly #prng: SimPrng;
  readonly #diskHang = new DiskHang();
  readonly #storeHang = new DiskHang();
  #disk: SimDisk;
  #store: SimKeyValueStore;
  #directoryId: string;
  #isFounder: boolean;
  #wipes = 0;
  #incarnations = 0;
  #current: Incarnation | undefined;
  /**
   * `failing`: disk faults were injected, so the process may end. `full`: the disk is full, which must not
   * end a running process.
   */
  #trouble: 'none' | 'full' | 'failing' = 'none';
  #rate = 1;
  #wallOffsetMs = 0;
  /** Multiplies the latency of the disk and the store. */
  diskFactor = 1;
  readonly damagedFiles = new DamagedFiles();

  constructor(world: WorldContext, machine: NodeId, isFounder: boolean) {
    this.#world = world;
    this.id = nodeOnMachine(machine);
    this.machine = machine;
    this.endpoint = machineEndpoint(machine);
    this.#prng = world.prng.fork(`host ${machine}`);
    this.#directoryId = directoryIdOf(machine, 0);
    this.#isFounder = isFounder;
    this.#disk = new SimDisk(this.#diskOptions(undefined));
    this.#store = new SimKeyValueStore(this.#storeOptions(undefined));
  }

  /** See `SimDisk.fileSizes`. */
  fileSizes(path: string, suffix: string): ReturnType<SimDisk['fileSizes']> {
    return this.#disk.fileSizes(path, suffix);
  }

  filePaths(): readonly string[] {
    return [...this.#disk.contents().keys()];
  }

  get hasJournal(): boolean {
    return this.fileSizes('journal', 'entries').writtenBytes > 0;
  }

  /** Damages a file while no process runs. */
  damage(path: string, damage: FileDamage): void {
    this.#world.clock.trace.note('damage', this.id, path, damage);
    this.#disk.damage(path, damage);
  }

  /** See `SimDisk.observe`. Ends with the next power failure. */
  observeDisk(observer: Parameters<SimDisk['observe']>[0]): void {
    this.#disk.observe(observer);
  }

  get key(): ReplicaKey {
    return { nodeId: this.id, directoryId: this.#directoryId };
  }

  /** The running node. Undefined while it is down or starting. */
  get node(): SimulatedNode | undefined {
    return this.#current?.node;
  }

  /** Whether a process is running or starting. */
  get isUp(): boolean {
    return this.#current !== undefined;
  }

  /** Whether a clean shutdown is in progress. */
  get isStopping(): boolean {
    return this.#current?.isStopping === true;
  }

  get isPaused(): boolean {
    return this.#current?.clock.isPaused === true;
  }

  /** The wall clock of this machine. */
  wallMs(): number {
    return this.#current?.clock.wallMs() ?? this.#world.clock.wallMs() + this.#wallOffsetMs;
  }

  /** The wall time that the node uses. Until it serves clients, this is the time of the machine. */
  clusterWallMs(): number {
    return this.node?.serving?.node.clock.wallMs() ?? this.wallMs();
  }

  /** Starts a process, unless there is one. */
  start(): void {
    if (this.#current !== undefined) return;
    const { clock: worldClock, network, factory, violations } = this.#world;
    const number = ++this.#incarnations;
    if (number > 1) this.#world.work.restarts++;
    if (this.hasJournal) this.#world.work.replays++;
    worldClock.trace.note('start', this.id, number);
    const key = this.key;
    const prng = this.#prng.fork(`incarnation ${number}`);
    const clock = new NodeSimClock(worldClock, {
      rate: this.#rate,
      wallOffsetMs: this.#wallOffsetMs,
      onError: (cause) => this.#threw(incarnation, cause),
    });
    const joined = network.join(this.machine);
    const incarnation: Incarnation = {
      clock,
      key,
      prng,
      buffers: simulatedBufferPool(),
      leave: () => void joined.close(),
      isAlive: true,
      isStopping: false,
      hasHungWhileStopping: false,
      hasHungWhilePaused: false,
      node: undefined,
    };
    this.#current = incarnation;
    this.#disk = this.#disk.passOn(this.#diskOptions(clock));
    const damaged = this.damagedFiles.apply(this.#disk);
    if (damaged > 0) worldClock.trace.note('damaged', this.id, damaged);
    this.#store = this.#store.fork('all', prng, this.#storeOptions(clock));
    const images = this.#world.images.watch(`node ${this.id}/${number}`);
    const observer = this.#world.checks.observe(key, number, () => incarnation.isAlive);
    const snapshotInstalled: RaftObserver['snapshotInstalled'] = (snapshot, voters) => {
      images.replaced();
      observer.snapshotInstalled?.(snapshot, voters);
    };
    const env: NodeEnv = {
      self: key,
      endpoint: this.endpoint,
      incarnation: number,
      clock,
      disk: this.#disk,
      store: this.#store,
      network: this.#watched(joined, incarnation),
      hasAddresses: this.#world.hasAddresses,
      objectStore: this.#world.objectStore.client(clock),
      buffers: incarnation.buffers,
      prng: prng.fork('node'),
      observer: { ...observer, snapshotInstalled },
      initialVoters: this.#world.initialVoters,
      isFounder: this.#isFounder,
      bootstrapNodes: this.#world.initialVoters.map(({ nodeId }) => nodeId),
      timing: this.#world.timing,
      onImage: (image) => {
        if (!incarnation.isAlive) return;
        images.changed(image);
        this.#world.applied(image);
      },
      onCommitted: (topic, partition) => {
        if (incarnation.isAlive) this.#world.committed(topic, partition);
      },
      onFenced: ({ error }) => this.#fenced(incarnation, number, error),
      onFatal: (cause) => this.#died(incarnation, cause),
    };
    factory(env).then(
      (node) => {
        if (incarnation.isAlive) incarnation.node = node;
      },
      (cause: unknown) => {
        if (violations.first === undefined) this.#died(incarnation, cause);
      },
    );
  }

  /** Ends the process, if there is one. */
  end(mode: ProcessEndMode): void {
    const incarnation = this.#current;
    if (incarnation === undefined) return;
    this.#world.clock.trace.note('end', this.id, mode);
    this.#discardIncarnation(incarnation);
    if (mode === 'kill') return;
    this.#disk = this.#disk.fork(mode, incarnation.prng, this.#diskOptions(undefined));
    this.#store = this.#store.fork(mode, incarnation.prng, this.#storeOptions(undefined));
  }

  /**
   * Starts a clean shutdown: the process hands over its leaderships and closes, then ends according to
   * `mode`. Does nothing unless a process is running.
   */
  stop(mode: ProcessEndMode): void {
    const incarnation = this.#current;
    if (incarnation?.node === undefined || incarnation.isStopping) return;
    this.#world.clock.trace.note('stop', this.id, mode);
    incarnation.isStopping = true;
    this.#stopped(incarnation, incarnation.node).then(
      () => {
        if (incarnation.isAlive) this.end(mode);
      },
      (cause: unknown) => this.#died(incarnation, cause),
    );
  }

  async #stopped(incarnation: Incarnation, node: SimulatedNode): Promise<void> {
    await node.close(() => {
      incarnation.node = undefined;
    });
    const { usedCount } = incarnation.buffers;
    // A read that hangs still has its buffer.
    if (usedCount > 0 && !this.#diskHang.isActive && incarnation.isAlive && node.serving !== undefined) {
      this.#world.violations.report(
        'buffer-leak',
        `node ${this.id} has closed without releasing ${usedCount} buffers`,
      );
    }
  }

  /**
   * Ends the process and replaces its disk with an empty one. The node returns as a new replica without votes
   * or data.
   */
  wipe(): void {
    this.end('kill');
    this.#world.clock.trace.note('wipe', this.id);
    this.#directoryId = directoryIdOf(this.machine, ++this.#wipes);
    this.#isFounder = false;
    this.#disk = new SimDisk(this.#diskOptions(undefined));
    this.#store = new SimKeyValueStore(this.#storeOptions(undefined));
  }

  /**
   * Takes a snapshot of the disk. Returns a function that ends the process and puts a copy of that snapshot
   * in its place.
   */
  snapshot(): () => void {
    const mode = 'all';
    const [disk, store] = [this.#disk.fork(mode, this.#prng), this.#store.fork(mode, this.#prng)];
    return () => {
      this.end('kill');
      this.#disk = disk.fork(mode, this.#prng, this.#diskOptions(undefined));
      this.#store = store.fork(mode, this.#prng, this.#storeOptions(undefined));
    };
  }

  /** Returns a new machine with this node's ID and configuration, an empty disk and another address. */
  successor(): SimHost {
    return new SimHost(this.#world, (this.machine + MACHINE_STEP) as NodeId, false);
  }

  pause(): void {
    if (this.#current === undefined) return;
    this.#world.clock.trace.note('pause', this.id);
    this.#current.clock.pause();
    this.#world.network.pause(this.machine);
  }

  resume(): void {
    if (this.#current === undefined) return;
    this.#world.clock.trace.note('resume', this.id);
    this.#current.hasHungWhileStopping ||= this.#current.hasHungWhilePaused && this.#current.isStopping;
    this.#current.hasHungWhilePaused = false;
    this.#current.clock.resume();
    this.#world.network.resume(this.machine);
  }

  /** Also applies to later processes. */
  setClock(rate: number, wallJumpMs: number): void {
    this.#rate = rate;
    this.#wallOffsetMs += wallJumpMs;
    this.#current?.clock.setRate(rate);
    this.#current?.clock.jumpWall(wallJumpMs);
  }

  /** Lets the clock run at the right speed, `aheadMs` ahead of the real time, also after restarts. */
  resetClock(aheadMs = 0): void {
    this.setClock(1, this.#world.clock.wallMs() + aheadMs - this.wallMs());
    this.#wallOffsetMs = aheadMs;
  }

  /**
   * Injects faults into the disk or the store. The process may end because of them. The next process finds
   * both repaired.
   */
  inject(fault: InjectedFault, inStore: boolean): void {
    if (this.#current === undefined) return;
    this.#trouble = 'failing';
    this.#world.clock.trace.note('fault', this.id, fault.operation, fault.error, inStore);
    if (inStore) this.#store.inject(fault);
    else this.#disk.inject(fault);
  }

  /** Leaves `bytes` of free space on the disk, and none in the store. */
  fill(bytes: number): void {
    if (this.#current === undefined) return;
    if (this.#trouble === 'none') this.#trouble = 'full';
    this.#world.clock.trace.note('fill', this.id, bytes);
    this.#disk.capacityBytes = this.#disk.usedBytes + bytes;
    // The log can still use the rest of its last page, but the store would create new files.
    this.#store.capacityBytes = 0;
  }

  /** Leaves `bytes` of free space on the disk. They must be enough that no write fails. */
  leaveSpace(bytes: number): void {
    this.#world.clock.trace.note('space', this.id, bytes);
    this.#disk.capacityBytes = this.#disk.usedBytes + bytes;
  }

  shortWrites(oneIn: number): void {
    this.#disk.shortWriteOneIn = oneIn;
  }

  /** Also applies to later processes. */
  hangDisk(scope: HangScope): void {
    this.#world.clock.trace.note('hang', this.id, scope);
    const isHeld = (operation: DiskOperation): boolean =>
      hangingOperations[scope]?.includes(operation) ?? true;
    if (scope !== 'store') this.#diskHang.begin(isHeld);
    if (scope !== 'log') this.#storeHang.begin(isHeld);
  }

  releaseDisk(): void {
    if (this.#current !== undefined && this.#isHanging) {
      this.#current.hasHungWhileStopping ||= this.#current.isStopping;
      this.#current.hasHungWhilePaused ||= this.isPaused;
    }
    this.#diskHang.release();
    this.#storeHang.release();
  }

  /** Ends all faults of the disk and the store. */
  clearFaults(): void {
    this.releaseDisk();
    this.#disk.clearFaults();
    this.#disk.capacityBytes = Infinity;
    this.#disk.shortWriteOneIn = 0;
    this.#store.clearFaults();
    this.#store.capacityBytes = Infinity;
    this.diskFactor = 1;
  }

  get #isHanging(): boolean {
    return this.#diskHang.isActive || this.#storeHang.isActive;
  }

  #discardIncarnation(incarnation: Incarnation): void {
    incarnation.isAlive = false;
    incarnation.node = undefined;
    incarnation.clock.kill();
    incarnation.leave();
    this.#current = undefined;
    this.#trouble = 'none';
  }

  /**
   * With a full disk, a process may fail to start or to shut down cleanly. With a hanging one, it may fail to
   * shut down, even if the hang ends between its decision to give up and its exit.
   */
  #mayEnd({ node, isStopping, hasHungWhileStopping }: Incarnation): boolean {
    if (hasHungWhileStopping || (isStopping && this.#isHanging)) return true;
    const isStarting = node === undefined || node.isStarting === true;
    return this.#trouble === 'failing' || (this.#trouble === 'full' && (isStarting || isStopping));
  }

  /** The process has ended itself. */
  #died(incarnation: Incarnation, cause: unknown): void {
    if (!incarnation.isAlive) return;
    this.#world.clock.trace.note('fatal', this.id, String(cause));
    if (!this.#mayEnd(incarnation) || !isStorageError(cause)) {
      this.#world.violations.report('node-failed', `node ${this.id} ended: ${describe(cause)}`);
    }
    this.#discardIncarnation(incarnation);
  }

  /**
   * The process has ended itself and is restarted by its supervisor. If its disk fails, it restarts after the
   * repair.
   */
  #fenced(incarnation: Incarnation, number: number, why: string): void {
    if (!incarnation.isAlive) return;
    this.#world.clock.trace.note('fenced', this.id, number, why);
    this.rejections++;
    const trouble = this.#trouble;
    this.#discardIncarnation(incarnation);
    if (trouble === 'none') this.#world.clock.after(RESTART_MS, () => this.start());
  }

  #threw(incarnation: Incarnation, cause: unknown): void {
    if (!incarnation.isAlive) return;
    this.#world.violations.report('node-failed', `node ${this.id} threw: ${describe(cause)}`);
    this.#discardIncarnation(incarnation);
  }

  #watched(joined: NodeEnv['network'], incarnation: Incarnation): NodeEnv['network'] {
    return {
      self: joined.self,
      send: (to, payload) => {
        if (!incarnation.isAlive) return false;
        this.#world.work.messages++;
        if (payload[0] === PROBE_CHANNEL) this.#world.work.probes++;
        this.#noteVote(incarnation.key, payload);
        return joined.send(to, payload);
      },
      sendBulk: (to, parts, lane) => {
        if (!incarnation.isAlive) return false;
        this.#world.work.messages++;
        return joined.sendBulk(to, parts, lane);
      },
      onMessage: (receiver) =>
        joined.onMessage((message: NetworkMessage) => {
          try {
            receiver(message);
          } catch (cause) {
            this.#threw(incarnation, cause);
          }
        }),
      onArriving: (listener) =>
        joined.onArriving?.((from, firstByte) => {
          try {
            listener(from, firstByte);
          } catch (cause) {
            this.#threw(incarnation, cause);
          }
        }),
      onRefused: (listener) =>
        joined.onRefused?.((peer: NodeId) => {
          try {
            listener(peer);
          } catch (cause) {
            this.#threw(incarnation, cause);
          }
        }),
      close: () => joined.close(),
    };
  }

  /** A vote counts when it is sent. A vote request contains the sender's own vote. */
  #noteVote(voter: ReplicaKey, payload: Uint8Array): void {
    // The first bytes are channel, version and type. Only votes are decoded.
    const type = payload[CHANNEL_BYTES + 1];
    if (payload[0] !== RAFT_CHANNEL || type === undefined) return;
    this.#world.sent(this.id, type);
    if (type !== raftMessageTypes.vote && type !== raftMessageTypes.voteResponse) return;
    const decoded = decodeMessage(payload.subarray(CHANNEL_BYTES));
    if (!decoded.ok) return;
    const { message } = decoded;
    const vote = (term: Term, candidate: ReplicaKey): void =>
      this.#world.checks.voteSent(voter, term, candidate);
    if (message.type === 'vote' && !message.pre) vote(message.term, message.from);
    if (message.type === 'voteResponse' && !message.pre && message.granted) vote(message.term, message.to);
  }

  #diskOptions(clock: NodeSimClock | undefined): SimDiskOptions {
    return {
      prng: this.#prng.fork('disk'),
      hang: this.#diskHang,
      latencyMs: (operation, bytes, prng) => this.#latencyMs(operation, bytes, prng),
      onSyncAfterFailure: (path) => this.#syncedAgain(path),
      ...(clock === undefined ? { trace: this.#world.clock.trace } : { clock }),
    };
  }

  /**
   * Reports a successful sync after a failed one by the same process. A new process reads what is on disk.
   * Other files than logs are always written completely.
   */
  #syncedAgain(path: string): void {
    if (!path.endsWith('.log')) return;
    const what = `node ${this.id} synced ${path} again after a failed sync, but the data of the failed sync is not on the disk`;
    this.#world.violations.report('sync-after-failure', what);
  }

  #storeOptions(clock: NodeSimClock | undefined): SimKeyValueStoreOptions {
    return {
      prng: this.#prng.fork('store'),
      hang: this.#storeHang,
      name: `store-${this.id}`,
      latencyMs: (operation, bytes, prng) => this.#latencyMs(operation, bytes, prng),
      ...(clock === undefined ? { trace: this.#world.clock.trace } : { clock }),
    };
  }

  #latencyMs(operation: string, bytes: number, prng: SimPrng): number {
    const isSync = operation === 'sync' || operation === 'syncDirectory';
    const ms = isSync ? 0.2 + prng.below(2_000) / 1_000 : 0.01 + bytes / 1e6 + prng.below(100) / 1_000;
    return ms * this.diskFactor;
  }
}

const RAFT_CHANNEL = 1;
const PROBE_CHANNEL = 7;
const CHANNEL_BYTES = 1;
/** Message types after which a crash is useful. See packages/state-machines/raft/src/message-codec.ts. */
export const raftMessageTypes = {
  vote: 1,
  voteResponse: 2,
  append: 3,
  appendResponse: 4,
  snapshot: 5,
  snapshotResponse: 6,
};

/**
 * A UUID in the text form of a topic id: 22 characters of base64url. The low four bits of the last character
 * are 0.
 */
function directoryIdOf(id: NodeId, wipes: number): string {
  const bytes = new Uint8Array(16);
  bytes[0] = 0xd1;
  bytes[14] = wipes + 1;
  bytes[15] = id;
  return Buffer.from(bytes).toString('base64url');
}

function isStorageError(cause: unknown): boolean {
  for (let at = cause; at instanceof Error; at = at.cause) {
    if (at instanceof DiskError) return true;
    if (at instanceof TidemarkError && at.error === 'KAFKA_STORAGE_ERROR') return true;
  }
  return false;
}

function describe(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  const because = cause.cause === undefined ? '' : `\n  because of ${describe(cause.cause)}`;
  return describeError(cause) + because;
}
