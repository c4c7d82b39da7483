// Runs a story on a log and crashes it at every boundary in every crash mode. Every state is recovered and
// checked, and some recoveries are crashed as well.

import type { Disk, LeaderEpoch } from '@tidemark/core';
import { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { crashModes, type CrashMode } from '../ports/state-after-crash.ts';
import { CrashStates, describeError, type CrashCounts, type CrashState } from './crash-states.ts';
import {
  parseBatches,
  logViolations,
  timestampViolations,
  viewDifferences,
  type LogView,
} from './log-checks.ts';
import type { DurabilityExpectation, ModelBatch } from './log-model.ts';
import { LogScenario } from './log-scenario.ts';
import { toAppendRequest, ScenarioBatches } from './scenario-batches.ts';
import { ScenarioLog, readLogView, type FlushPolicy } from './scenario-log.ts';
import { transactionViolations } from './transaction-checks.ts';

export interface CrashPointOptions {
  readonly seed: number;
  readonly steps: number;
  readonly flushPolicy: FlushPolicy;
  /** Default: all. */
  readonly modes?: readonly CrashMode[];
  /** One in this many writes is short. Default: 6. */
  readonly shortWriteOneIn?: number;
  /** Wraps the disk of the story and of every recovery, to plant faults. */
  readonly disguise?: (disk: Disk) => Disk;
  /** One in this many recoveries is crashed at each of its own boundaries. Default: 40; 0: none. */
  readonly recoveryCrashOneIn?: number;
  /** Stop after this many states with a fault. Default: 5. */
  readonly maxFaults?: number;
}

export interface CrashPointReport extends Readonly<CrashCounts> {
  readonly batches: number;
  readonly stepCounts: ReadonlyMap<string, number>;
  readonly digest: string;
  /** Descriptions of the faults and where they occurred. */
  readonly faults: readonly string[];
}

const honest = (disk: Disk): Disk => disk;

interface Expectation {
  readonly log: DurabilityExpectation;
  readonly wallMs: number;
  readonly epoch: number;
}

export async function exploreCrashPoints(options: CrashPointOptions): Promise<CrashPointReport> {
  return new Exploration(options).run();
}

class Exploration {
  readonly #options: CrashPointOptions;
  readonly #prng: SimPrng;
  readonly #clock = new SimClock();
  readonly #scenario: LogScenario;
  readonly #log: ScenarioLog;
  readonly #states: CrashStates<Expectation>;
  #checks = 0;

  constructor(options: CrashPointOptions) {
    this.#options = options;
    const { seed, flushPolicy, shortWriteOneIn = 6, disguise = honest } = options;
    this.#prng = new SimPrng(seed);
    const disk = new SimDisk({ clock: this.#clock, prng: this.#prng.fork('disk'), shortWriteOneIn });
    this.#log = new ScenarioLog(disguise(disk), this.#clock, flushPolicy);
    this.#scenario = new LogScenario(this.#log, this.#clock, this.#prng.fork('story'));
    this.#states = new CrashStates(disk, {
      seed,
      crashes: options.modes ?? crashModes,
      prng: this.#prng.fork('crashes'),
      maxFaults: options.maxFaults ?? 5,
      expectation: () => this.#expectation(),
      identify: ({ log }) => log,
      check: (state) => this.#check(state),
    });
  }

  async run(): Promise<CrashPointReport> {
    const states = this.#states;
    try {
      await this.#clock.settle(this.#log.open());
      for (let step = 0; step < this.#options.steps && !states.hasEnoughFaults; step++) {
        await this.#scenario.step();
        await states.check();
      }
      await this.#scenario.quiet();
      states.crash('at the end');
    } catch (error) {
      states.faults.push(`the story itself failed: ${describeError(error)}`);
    }
    await states.check();
    return {
      ...states.counts,
      batches: this.#scenario.model.batches.length,
      stepCounts: this.#scenario.stepCounts,
      digest: this.#clock.trace.digest,
      faults: states.faults,
    };
  }

  #expectation(): Expectation {
    const scenario = this.#scenario;
    scenario.listen();
    return { log: scenario.model.expectation(), wallMs: this.#clock.wallMs(), epoch: scenario.epoch };
  }

  async #check(state: CrashState<Expectation>): Promise<string[]> {
    const { disk } = state;
    const { log: expected, wallMs } = state.expected;
    const { recoveryCrashOneIn = 40 } = this.#options;
    if (recoveryCrashOneIn > 0 && this.#states.counts.distinct % recoveryCrashOneIn === 0)
      await this.#states.crashRecovery(state, this.#prng.fork('recovery'), (copy) =>
        this.#recover(copy, wallMs),
      );
    const first = await this.#recover(disk, wallMs);
    const view = await readLogView(first.log!);
    const faults = logViolations(view, expected);
    if (faults.length === 0) faults.push(...(await transactionViolations(first.log!, view, expected)));
    const prng = this.#prng.fork('again');
    // Each of these checks costs as much as the recovery, so take turns. With thousands of states, each kind
    // of state gets every check.
    const kind = this.#checks++ % 3;
    if (kind === 0) {
      // Another recovery must produce the same log, whatever a second crash discards.
      const mode = prng.chance(2) ? 'nothing' : 'reordered';
      const again = await this.#recover(disk.fork(mode, prng), wallMs);
      faults.push(...viewDifferences(view, await readLogView(again.log!), `recovered again after ${mode}`));
    } else if (kind === 1) {
      // Without any loss, the files must be the same, too.
      const untouched = disk.fork('all', prng);
      await this.#recover(untouched, wallMs);
      faults.push(...fileDifferences(disk.contents(), untouched.contents()));
    } else faults.push(...(await this.#goesOn(state, first, view)));
    // Last, because the lookup can write missing index files.
    faults.push(...(await timestampViolations(first.log!, (await readLogView(first.log!)).bytes)));
    return faults;
  }

  async #recover(disk: SimDisk, wallMs: number): Promise<ScenarioLog> {
    const { disguise = honest, flushPolicy } = this.#options;
    const log = new ScenarioLog(disguise(disk), new SimClock({ wallMs }), flushPolicy);
    await log.open();
    return log;
  }

  /**
   * The recovered log must continue to work: it recognizes retries, accepts new batches, and keeps them over
   * the next crash.
   */
  async #goesOn(
    { disk, expected }: CrashState<Expectation>,
    recovered: ScenarioLog,
    view: LogView,
  ): Promise<string[]> {
    const { epoch, wallMs } = expected;
    const log = recovered.log!;
    const faults: string[] = [];
    const options = { leaderEpoch: (epoch + 1) as LeaderEpoch, origin: 'leader' } as const;
    const found = new Map(parseBatches(view.bytes).map((batch) => [batch.baseOffset, batch.bytes]));
    const isPresent = (batch: ModelBatch): boolean => {
      const bytes = found.get(batch.baseOffset);
      return bytes !== undefined && Buffer.compare(bytes, batch.stored) === 0;
    };
    const { batches: current, leaving } = expected.log;
    // During a truncation the log may still contain the removed batches. In this case they are the last ones
    // of their producers.
    const sequenced = [...current, ...leaving].filter((batch) => batch.producerId >= 0);
    for (const producerId of new Set(sequenced.map((batch) => batch.producerId))) {
      const history = sequenced.filter((batch) => batch.producerId === producerId);
      // A marker fences the batches before it.
      const ended = history.findLastIndex((batch) => batch.marker !== undefined && isPresent(batch));
      const all = history.slice(ended + 1).filter((batch) => batch.marker === undefined);
      const present = all.filter(isPresent);
      for (const batch of present.slice(-5)) {
        const request = toAppendRequest([batch]);
        const result = log.append(request.bytes, request.batches, options);
        if (!result.ok || !result.duplicate || (result.baseOffset as number) !== batch.baseOffset) {
          const log = `${view.startOffset}..${view.endOffset}`;
          const which = `${batch.baseOffset}..${batch.lastOffset} in ${log}`;
          faults.push(`a retry of ${which} is not recognized: ${JSON.stringify(result)}`);
        }
      }
      const lost = all.find((batch) => batch.baseOffset >= view.endOffset);
      if (present.length === 0 || lost === undefined) continue;
      const request = toAppendRequest([lost]);
      const end = log.nextOffset;
      const result = log.append(request.bytes, request.batches, options);
      if (!result.ok || result.duplicate || result.baseOffset !== end) {
        faults.push(`a retry of the lost ${lost.baseOffset} is not appended: ${JSON.stringify(result)}`);
      }
    }
    const batches = new ScenarioBatches(this.#prng.fork('more'));
    const more = toAppendRequest([batches.make(wallMs), batches.make(wallMs)]);
    const result = log.append(more.bytes, more.batches, options);
    if (!result.ok) return [...faults, `rejects an append: ${result.message}`];
    await log.flush();
    const after = await readLogView(log);
    const again = await this.#recover(disk.fork('nothing', this.#prng), wallMs);
    faults.push(...viewDifferences(after, await readLogView(again.log!), 'after more appends and a crash'));
    if (Buffer.compare(after.bytes.subarray(0, view.bytes.length), view.bytes) !== 0) {
      faults.push('appending after the recovery changed existing data');
    }
    return faults;
  }
}

function fileDifferences(
  before: ReadonlyMap<string, Uint8Array>,
  after: ReadonlyMap<string, Uint8Array>,
): string[] {
  const differing = [...new Set([...before.keys(), ...after.keys()])].filter((path) => {
    const [a, b] = [before.get(path), after.get(path)];
    return a === undefined || b === undefined || Buffer.compare(a, b) !== 0;
  });
  return differing.length === 0 ? [] : [`recovering twice changes files: ${differing.join(', ')}`];
}
