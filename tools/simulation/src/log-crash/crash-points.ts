// Runs a story on a log and crashes it at every boundary in every crash mode: before each write, sync,
// truncation, rename, removal and directory sync. Each crash is a fork of the disk, so the story runs only
// once. Every state is recovered and checked, and some recoveries are crashed as well.

import type { Disk, LeaderEpoch } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { crashPointOperations, type DiskStep } from '../ports/disk-step.ts';
import { SimClock } from '../ports/sim-clock.ts';
import { SimDisk } from '../ports/sim-disk.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { crashModes, type CrashMode } from '../ports/state-after-crash.ts';
import { parseBatches, logViolations, timestampViolations, type LogView } from './log-checks.ts';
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

export interface CrashPointReport {
  /** Boundaries of the story: the disk operations before which a crash can occur, and the end. */
  readonly boundaries: number;
  /** Number of crash states: boundaries times modes, plus those during recoveries. */
  readonly states: number;
  /** Crash states with a distinct content and expectation. Only these are recovered and checked. */
  readonly distinct: number;
  readonly duringRecovery: number;
  readonly batches: number;
  readonly stepCounts: ReadonlyMap<string, number>;
  readonly digest: string;
  /** Descriptions of the faults and where they occurred. */
  readonly faults: readonly string[];
}

const honest = (disk: Disk): Disk => disk;

interface CrashState {
  readonly disk: SimDisk;
  readonly expected: DurabilityExpectation;
  readonly where: string;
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
  readonly #disk: SimDisk;
  readonly #scenario: LogScenario;
  readonly #log: ScenarioLog;
  readonly #checked = new Map<DurabilityExpectation, Set<string>>();
  readonly #faults: string[] = [];
  #queue: CrashState[] = [];
  #boundaries = 0;
  #states = 0;
  #distinct = 0;
  #duringRecovery = 0;
  #checks = 0;

  constructor(options: CrashPointOptions) {
    this.#options = options;
    const { seed, flushPolicy, shortWriteOneIn = 6, disguise = honest } = options;
    this.#prng = new SimPrng(seed);
    const disk = { clock: this.#clock, prng: this.#prng.fork('disk'), shortWriteOneIn };
    this.#disk = new SimDisk(disk);
    this.#log = new ScenarioLog(disguise(this.#disk), this.#clock, flushPolicy);
    this.#scenario = new LogScenario(this.#log, this.#clock, this.#prng.fork('story'));
  }

  async run(): Promise<CrashPointReport> {
    const { steps, maxFaults = 5 } = this.#options;
    const modesPrng = this.#prng.fork('crashes');
    this.#disk.observe((step, phase) => {
      if (phase === 'before' && crashPointOperations.has(step.operation)) this.#crashBefore(step, modesPrng);
    });
    try {
      await this.#clock.settle(this.#log.open());
      for (let step = 0; step < steps && this.#faults.length < maxFaults; step++) {
        await this.#scenario.step();
        await this.#checkQueue();
      }
      await this.#scenario.quiet();
      this.#crashBefore(undefined, modesPrng);
    } catch (error) {
      this.#faults.push(`the story itself failed: ${describe(error)}`);
    }
    await this.#checkQueue();
    return {
      boundaries: this.#boundaries,
      states: this.#states,
      distinct: this.#distinct,
      duringRecovery: this.#duringRecovery,
      batches: this.#scenario.model.batches.length,
      stepCounts: this.#scenario.stepCounts,
      digest: this.#clock.trace.digest,
      faults: this.#faults,
    };
  }

  #crashBefore(step: DiskStep | undefined, prng: SimPrng): void {
    this.#scenario.listen();
    this.#boundaries++;
    const expected = this.#scenario.model.expectation();
    const at =
      step === undefined ? 'at the end' : `before ${step.operation} ${step.path} (step ${step.number})`;
    for (const mode of this.#options.modes ?? crashModes) {
      this.#add({
        disk: this.#disk.fork(mode, prng),
        expected,
        where: `seed ${this.#options.seed}, ${mode} ${at}`,
        wallMs: this.#clock.wallMs(),
        epoch: this.#scenario.epoch,
      });
    }
  }

  #add(state: CrashState): void {
    this.#states++;
    let known = this.#checked.get(state.expected);
    if (known === undefined) this.#checked.set(state.expected, (known = new Set()));
    const content = digestOf(state.disk);
    if (known.has(content)) return;
    known.add(content);
    this.#distinct++;
    this.#queue.push(state);
  }

  async #checkQueue(): Promise<void> {
    const { maxFaults = 5, recoveryCrashOneIn = 40 } = this.#options;
    for (let state = this.#queue.shift(); state !== undefined; state = this.#queue.shift()) {
      if (this.#faults.length >= maxFaults) continue;
      const crashesAgain = recoveryCrashOneIn > 0 && this.#distinct % recoveryCrashOneIn === 0;
      try {
        const faults = await this.#check(state, crashesAgain);
        if (faults.length > 0) this.#faults.push(`${state.where}:\n    ${faults.join('\n    ')}`);
      } catch (error) {
        this.#faults.push(`${state.where}: ${describe(error)}`);
      }
    }
    // Earlier expectations do not occur again.
    this.#checked.clear();
  }

  async #check(state: CrashState, crashesAgain: boolean): Promise<string[]> {
    const { disk, expected, wallMs } = state;
    if (crashesAgain) await this.#crashRecovery(state);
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
      faults.push(...differences(view, await readLogView(again.log!), `recovered again after ${mode}`));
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
   * Crashes this recovery at every boundary, in one random mode each. Every resulting state must recover as
   * well.
   */
  async #crashRecovery(state: CrashState): Promise<void> {
    const prng = this.#prng.fork('recovery');
    const disk = state.disk.fork('all', prng);
    const again: CrashState[] = [];
    disk.observe((step, phase) => {
      if (phase !== 'before' || !crashPointOperations.has(step.operation)) return;
      const mode = crashModes[prng.below(crashModes.length)]!;
      const where = `${state.where}, then ${mode} before ${step.operation} ${step.path} of the recovery`;
      again.push({ ...state, disk: disk.fork(mode, prng), where });
    });
    await this.#recover(disk, state.wallMs);
    for (const crashed of again) {
      this.#duringRecovery++;
      this.#add(crashed);
    }
  }

  /**
   * The recovered log must continue to work: it recognizes retries, accepts new batches, and keeps them over
   * the next crash.
   */
  async #goesOn(state: CrashState, recovered: ScenarioLog, view: LogView): Promise<string[]> {
    const log = recovered.log!;
    const faults: string[] = [];
    const options = { leaderEpoch: (state.epoch + 1) as LeaderEpoch, origin: 'leader' } as const;
    const found = new Map(parseBatches(view.bytes).map((batch) => [batch.baseOffset, batch.bytes]));
    const isPresent = (batch: ModelBatch): boolean => {
      const bytes = found.get(batch.baseOffset);
      return bytes !== undefined && Buffer.compare(bytes, batch.stored) === 0;
    };
    const { batches: current, leaving } = state.expected;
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
    const more = toAppendRequest([batches.make(state.wallMs), batches.make(state.wallMs)]);
    const result = log.append(more.bytes, more.batches, options);
    if (!result.ok) return [...faults, `rejects an append: ${result.message}`];
    await log.flush();
    const after = await readLogView(log);
    const again = await this.#recover(state.disk.fork('nothing', this.#prng), state.wallMs);
    faults.push(...differences(after, await readLogView(again.log!), 'after more appends and a crash'));
    if (Buffer.compare(after.bytes.subarray(0, view.bytes.length), view.bytes) !== 0) {
      faults.push('appending after the recovery changed existing data');
    }
    return faults;
  }
}

function digestOf(disk: SimDisk): string {
  let digest = '';
  for (const [path, bytes] of disk.contents()) digest += `${path} ${bytes.length} ${crc32c(bytes)}\n`;
  return digest;
}

function differences(before: LogView, after: LogView, what: string): string[] {
  const range = ({ startOffset, endOffset }: LogView): string => `${startOffset}..${endOffset}`;
  if (range(before) !== range(after)) return [`${what}: ${range(before)} became ${range(after)}`];
  return Buffer.compare(before.bytes, after.bytes) === 0 ? [] : [`${what}: different bytes`];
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

function describe(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
