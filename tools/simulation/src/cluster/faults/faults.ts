// The faults that a nemesis can inject, as data. A schedule is a list of faults. It is derived from a seed,
// shortened when a failure is shrunk, and saved as JSON for regressions. `pick` seeds the choices made when
// the fault strikes: a node, victims, a direction.

import type { DiskErrorCode } from '@tidemark/core';
import type { DiskOperation } from '../../ports/disk-step.ts';
import type { NetworkFaults } from '../../ports/sim-network.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { crashModes } from '../../ports/state-after-crash.ts';
import { type ProcessEndMode, type HangScope, hangScopes } from '../nodes/sim-host.ts';
import { damagedFileKinds, type DamagedFileKind } from './damaged-files.ts';

export type NetworkPartitionShape =
  | 'halves'
  | 'isolate-leader'
  | 'isolate-one'
  | 'bridge'
  | 'one-way'
  | 'ring';
export type FaultTargets = 'one' | 'leader' | 'minority' | 'majority' | 'all';

/** The time since the start of the fault phase, and the duration of the fault, in milliseconds. */
interface Timed {
  readonly atMs: number;
  readonly forMs: number;
  /** Below 2^32. */
  readonly pick: number;
}

export type Fault = Timed &
  (
    | { readonly type: 'partition'; readonly shape: NetworkPartitionShape }
    | {
        readonly type: 'network';
        readonly dropOneIn: number;
        readonly duplicateOneIn: number;
        readonly reorderOneIn: number;
      }
    | { readonly type: 'slow-link'; readonly delayFactor: number; readonly bytesPerMs: number }
    | { readonly type: 'crash'; readonly victims: FaultTargets; readonly mode: ProcessEndMode }
    /**
     * A clean shutdown: the node hands over its leaderships and closes its log directory. `mode` may then add
     * a power failure.
     */
    | { readonly type: 'stop'; readonly mode: ProcessEndMode }
    | {
        /**
         * A power failure right after the node has sent its nth message of this type. Everything that the
         * message promised must be on disk.
         */
        readonly type: 'crash-after-send';
        readonly message: 'vote' | 'voteResponse' | 'append' | 'appendResponse' | 'snapshotResponse';
        readonly skip: number;
        readonly delayMs: number;
        readonly victims: 'sender' | 'all';
        /** Ends the leader first, to cause an election. */
        readonly election: boolean;
      }
    | { readonly type: 'pause'; readonly victims: FaultTargets }
    | { readonly type: 'clock'; readonly rate: number; readonly wallJumpMs: number }
    | {
        readonly type: 'disk-fault';
        readonly operation: DiskOperation | undefined;
        readonly error: DiskErrorCode;
        readonly skip: number;
        readonly inStore: boolean;
      }
    | {
        /**
         * A sync of records fails, and its data is lost. `forMs` later, processes end according to `mode`.
         */
        readonly type: 'failed-sync';
        readonly skip: number;
        readonly mode: ProcessEndMode;
        readonly victims: 'itself' | 'all';
      }
    | {
        /** A node restarts and, for a while, reaches the controller but not the leaders of its partitions. */
        readonly type: 'lonely-return';
        /** What survives on its disk: everything, synced data, or nothing. */
        readonly how: 'kill' | 'nothing' | 'wipe';
        readonly cutMs: number;
      }
    | {
        /**
         * A replica of a compacted topic is away for longer than every retention and expiry time of
         * `OutageLoad`.
         */
        readonly type: 'long-outage';
        /** Its process is killed, loses its power, or is frozen and continues afterwards. */
        readonly how: 'kill' | 'nothing' | 'pause';
      }
    | {
        /** Files that can be rebuilt are damaged while a node is down. `isClean`: it shuts down first. */
        readonly type: 'damaged-files';
        readonly kind: DamagedFileKind;
        readonly isClean: boolean;
        readonly mode: ProcessEndMode;
      }
    | {
        /** As soon as the cluster can spare a journal, the power fails and that journal is damaged. */
        readonly type: 'lost-journal';
        readonly victims: 'itself' | 'all';
      }
    | { readonly type: 'disk-full'; readonly bytes: number }
    | { readonly type: 'short-writes'; readonly oneIn: number }
    | { readonly type: 'slow-disk'; readonly factor: number }
    | {
        /**
         * Operations do not return for `forMs` and `moreMs`, which is often long enough for the node to
         * withdraw.
         */
        readonly type: 'hang-disk';
        readonly scope: HangScope;
        readonly victims: FaultTargets;
        readonly moreMs: number;
      }
    | { readonly type: 'transfer' }
    | { readonly type: 'elect-leaders' }
    | { readonly type: 'reassign' }
    | { readonly type: 'add-voter' }
    | { readonly type: 'remove-voter' }
    | {
        /** Two simultaneous changes at the leader. Only one may start before the other is committed. */
        readonly type: 'two-voter-changes';
        readonly first: 'add' | 'remove';
      }
    | {
        /**
         * A node stays down until it needs a snapshot. Snapshots sent in that time arrive a second time
         * later.
         */
        readonly type: 'late-snapshot';
        readonly awayMs: number;
      }
    | { readonly type: 'wipe' }
    /** All voters get an empty disk, each when the previous one is ready. */
    | { readonly type: 'replace-disks' }
  );

export interface FaultSchedule {
  /** Permanent network faults. Undefined: none. */
  readonly network?: NetworkFaults | undefined;
  readonly faults: readonly Fault[];
  /** Duration of the fault phase in milliseconds. */
  readonly durationMs: number;
}

type Untimed = Fault extends infer F ? (F extends Fault ? Omit<F, keyof Timed> : never) : never;

const SHAPES: readonly NetworkPartitionShape[] = [
  'halves',
  'isolate-leader',
  'isolate-one',
  'bridge',
  'one-way',
  'ring',
];
const OPERATIONS: readonly (DiskOperation | undefined)[] = [
  'write',
  'sync',
  'truncate',
  'syncDirectory',
  'rename',
  undefined,
];

const anyOf = <T>(prng: SimPrng, items: readonly T[]): T => items[prng.below(items.length)]!;

function drawCrashAfterSend(prng: SimPrng): Untimed {
  const message = anyOf(prng, [
    'vote',
    'voteResponse',
    'voteResponse',
    'append',
    'appendResponse',
    'snapshotResponse',
  ] as const);
  return {
    type: 'crash-after-send',
    message,
    skip: prng.below(8),
    delayMs: anyOf(prng, [0, 0, 0.3, 2]),
    victims: anyOf(prng, ['sender', 'all']),
    election: message === 'vote' || message === 'voteResponse' || prng.below(4) === 0,
  };
}

/** Relative weights. Their sum does not matter. */
const kinds: readonly (readonly [weight: number, draw: (prng: SimPrng) => Untimed])[] = [
  [18, (prng) => ({ type: 'partition', shape: anyOf(prng, SHAPES) })],
  [
    14,
    (prng) => ({
      type: 'network',
      dropOneIn: anyOf(prng, [0, 4, 10, 50]),
      duplicateOneIn: anyOf(prng, [0, 3, 10, 50]),
      reorderOneIn: anyOf(prng, [0, 3, 10, 50]),
    }),
  ],
  [
    6,
    (prng) => ({
      type: 'slow-link',
      delayFactor: anyOf(prng, [5, 20, 100]),
      bytesPerMs: anyOf(prng, [Number.MAX_SAFE_INTEGER, 200, 40]),
    }),
  ],
  [
    20,
    (prng) => ({
      type: 'crash',
      victims: anyOf(prng, ['one', 'one', 'leader', 'leader', 'minority', 'majority', 'all']),
      mode: anyOf(prng, ['kill', ...crashModes]),
    }),
  ],
  [28, drawCrashAfterSend],
  [10, (prng) => ({ type: 'stop', mode: anyOf(prng, ['kill', ...crashModes]) })],
  [8, (prng) => ({ type: 'pause', victims: anyOf(prng, ['one', 'leader', 'leader', 'minority']) })],
  [
    6,
    (prng) => ({
      type: 'clock',
      rate: 0.9 + prng.below(201) / 1_000,
      wallJumpMs: anyOf(prng, [0, 60_000, -60_000, 86_400_000, -86_400_000]),
    }),
  ],
  [
    8,
    (prng) => ({
      type: 'disk-fault',
      operation: anyOf(prng, OPERATIONS),
      error: anyOf(prng, ['EIO', 'EIO', 'ENOSPC']),
      skip: prng.below(6),
      inStore: prng.below(3) === 0,
    }),
  ],
  [
    8,
    (prng) => ({
      type: 'failed-sync',
      skip: prng.below(4),
      mode: anyOf(prng, ['kill', 'nothing', 'all', 'reordered']),
      victims: anyOf(prng, ['itself', 'all', 'all']),
    }),
  ],
  [
    8,
    (prng) => ({
      type: 'lonely-return',
      how: anyOf(prng, ['kill', 'nothing', 'wipe', 'wipe']),
      cutMs: 200 + prng.below(800),
    }),
  ],
  [
    14,
    (prng) => ({
      type: 'damaged-files',
      kind: anyOf(prng, damagedFileKinds),
      isClean: prng.below(3) > 0,
      mode: anyOf(prng, ['kill', ...crashModes]),
    }),
  ],
  [3, (prng) => ({ type: 'disk-full', bytes: prng.below(4) * 4096 })],
  [4, () => ({ type: 'short-writes', oneIn: 3 })],
  [4, (prng) => ({ type: 'slow-disk', factor: anyOf(prng, [5, 30]) })],
  [
    8,
    (prng) => ({
      type: 'hang-disk',
      scope: anyOf(prng, hangScopes),
      victims: anyOf(prng, ['one', 'one', 'leader', 'leader', 'minority', 'all']),
      moreMs: anyOf(prng, [0, 800, 1_200]),
    }),
  ],
  [8, () => ({ type: 'transfer' })],
  [5, () => ({ type: 'elect-leaders' })],
  [6, () => ({ type: 'reassign' })],
  [8, () => ({ type: 'add-voter' })],
  [6, () => ({ type: 'remove-voter' })],
  [5, () => ({ type: 'wipe' })],
  [3, () => ({ type: 'replace-disks' })],
  [6, (prng) => ({ type: 'two-voter-changes', first: anyOf(prng, ['add', 'remove']) })],
  [6, (prng) => ({ type: 'late-snapshot', awayMs: 400 + prng.below(1_600) })],
];

/** A random schedule of `count` faults over `durationMs`. */
export function randomFaultSchedule(prng: SimPrng, count: number, durationMs: number): FaultSchedule {
  const weights = kinds.reduce((sum, [weight]) => sum + weight, 0);
  const faults = Array.from({ length: count }, (): Fault => {
    let left = prng.below(weights);
    const [, draw] = kinds.find(([weight]) => (left -= weight) < 0)!;
    return {
      atMs: prng.below(durationMs),
      forMs: 20 + prng.below(anyOf(prng, [100, 400, 1_500])),
      pick: prng.uint32(),
      ...draw(prng),
    };
  });
  faults.sort((a, b) => a.atMs - b.atMs);
  if (prng.below(2) === 0) return { faults, durationMs };
  const network = {
    dropOneIn: anyOf(prng, [0, 0, 30, 200]),
    duplicateOneIn: anyOf(prng, [0, 1, 5, 50]),
    reorderOneIn: anyOf(prng, [0, 2, 10, 100]),
  };
  return { network, faults, durationMs };
}
