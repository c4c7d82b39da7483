// Collects the states that a crash can leave at every boundary of a story: before each write, sync,
// truncation, rename, removal and directory sync. Each crash is a fork of the disk, so the story runs once.

import { crc32c } from '@tidemark/record';
import { crashPointOperations } from '../ports/disk-step.ts';
import type { SimDisk } from '../ports/sim-disk.ts';
import type { SimPrng } from '../ports/sim-prng.ts';
import type { CrashMode } from '../ports/state-after-crash.ts';

/** A power failure, or a killed process, whose unsynced changes a later power failure can still undo. */
export type Crash = CrashMode | 'killed';

export interface CrashState<Expected> {
  readonly disk: SimDisk;
  readonly crash: Crash;
  readonly expected: Expected;
  readonly where: string;
  readonly isDuringRecovery: boolean;
}

export interface CrashStateOptions<Expected> {
  readonly seed: number;
  readonly crashes: readonly Crash[];
  readonly prng: SimPrng;
  /** No state is checked after this many faults. */
  readonly maxFaults: number;
  /** What the disk must contain at this moment. */
  readonly expectation: () => Expected;
  /** Returns the same value for equal expectations. */
  readonly identify: (expected: Expected) => unknown;
  /** Recovers the state and describes its faults. */
  readonly check: (state: CrashState<Expected>) => Promise<readonly string[]>;
}

export interface CrashCounts {
  /** Boundaries of the story: the disk operations before which a crash can occur, and the end. */
  boundaries: number;
  /** Number of crash states: boundaries times modes, plus those during recoveries. */
  states: number;
  /** Crash states with a distinct content and expectation. Only these are recovered and checked. */
  distinct: number;
  duringRecovery: number;
}

export class CrashStates<Expected> {
  readonly counts: CrashCounts = { boundaries: 0, states: 0, distinct: 0, duringRecovery: 0 };
  /** Descriptions of the faults and where they occurred. */
  readonly faults: string[] = [];
  readonly #disk: SimDisk;
  readonly #options: CrashStateOptions<Expected>;
  readonly #known = new Map<unknown, Set<string>>();
  readonly #queue: CrashState<Expected>[] = [];

  constructor(disk: SimDisk, options: CrashStateOptions<Expected>) {
    this.#disk = disk;
    this.#options = options;
    onBoundary(disk, (at) => this.crash(at));
  }

  get hasEnoughFaults(): boolean {
    return this.faults.length >= this.#options.maxFaults;
  }

  /** Adds the states of a crash at this moment. */
  crash(at: string): void {
    const { seed, crashes, prng, expectation } = this.#options;
    this.counts.boundaries++;
    const expected = expectation();
    for (const crash of crashes)
      this.#add(this.#disk, crash, prng, {
        expected,
        where: `seed ${seed}, ${crash} ${at}`,
        isDuringRecovery: false,
      });
  }

  /** Recovers a copy of the state, and adds a random kind of crash at every boundary of that recovery. */
  async crashRecovery(
    { disk, expected, where }: CrashState<Expected>,
    prng: SimPrng,
    recover: (disk: SimDisk) => Promise<unknown>,
  ): Promise<void> {
    const { crashes } = this.#options;
    const copy = disk.copy();
    onBoundary(copy, (at) => {
      const crash = crashes[prng.below(crashes.length)]!;
      this.counts.duringRecovery++;
      this.#add(copy, crash, prng, {
        expected,
        where: `${where}, then ${crash} ${at} of the recovery`,
        isDuringRecovery: true,
      });
    });
    await recover(copy);
  }

  /** Checks the states that were added since the last call. */
  async check(): Promise<void> {
    for (let state = this.#queue.shift(); state !== undefined; state = this.#queue.shift()) {
      if (this.hasEnoughFaults) continue;
      const faults = await this.#options.check(state).catch((error: unknown) => [describeError(error)]);
      if (faults.length > 0) this.faults.push(`${state.where}:\n    ${faults.join('\n    ')}`);
    }
    // Earlier expectations do not occur again.
    this.#known.clear();
  }

  #add(
    source: SimDisk,
    crash: Crash,
    prng: SimPrng,
    state: Omit<CrashState<Expected>, 'crash' | 'disk'>,
  ): void {
    this.counts.states++;
    const disk = crash === 'killed' ? source.copy() : source.fork(crash, prng);
    // The states of killed processes also differ in what is synced, which their content does not show.
    if (crash !== 'killed' && !this.#isNew(disk, state.expected)) return;
    this.counts.distinct++;
    this.#queue.push({ ...state, crash, disk });
  }

  #isNew(disk: SimDisk, expected: Expected): boolean {
    const identity = this.#options.identify(expected);
    let known = this.#known.get(identity);
    if (known === undefined) this.#known.set(identity, (known = new Set()));
    const { size } = known;
    return known.add(digestOf(disk)).size > size;
  }
}

/** Calls `listener` with a description of each boundary, before its operation takes effect. */
function onBoundary(disk: SimDisk, listener: (at: string) => void): void {
  disk.observe(({ operation, path, number }, phase) => {
    if (phase === 'before' && crashPointOperations.has(operation))
      listener(`before ${operation} ${path} (step ${number})`);
  });
}

export function digestOf(disk: SimDisk): string {
  let digest = '';
  for (const [path, bytes] of disk.contents()) digest += `${path} ${bytes.length} ${crc32c(bytes)}\n`;
  return digest;
}

export function describeError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
