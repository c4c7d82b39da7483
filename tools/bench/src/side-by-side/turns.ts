// Warms the systems up, lets them take turns, and reports. A failed load is listed in the report, and the run
// continues.
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { messageOf, option, progress, type OptionValues, type RunContext } from '@tidemark/harness';
import { count, significant } from '../report.ts';
import type { Figures } from './meter.ts';
import { renderResults, roundName, type Measurement, type Results } from './results.ts';

export const TURN_OPTIONS = {
  rounds: option.positive('measure each system this many times in turn').default(5),
  seconds: option.positive('duration of each load').default(5),
  fsync: option.flag('all systems call fsync before they acknowledge'),
  before: option.text('dir', 'also measure the build in this checkout, with its own client'),
  json: option.text('file', 'save the results after every load'),
};

export interface Contender {
  readonly name: string;
  readonly loads: readonly string[];
  /** For all loads together. */
  readonly warmSeconds: number;
  measure(load: string, seconds: number): Promise<Figures>;
}

/** Yields the outcome of each load. The order of the systems is reversed from one round to the next. */
export async function* takeTurns(
  contenders: readonly Contender[],
  rounds: number,
  seconds: number,
): AsyncGenerator<Measurement> {
  for (let round = 0; round <= rounds; round++) {
    for (const contender of round % 2 === 0 ? contenders : contenders.toReversed()) {
      const { name: system, loads, warmSeconds } = contender;
      const loadSeconds = round === 0 ? warmSeconds / loads.length : seconds;
      for (const load of loadSeconds === 0 ? [] : loads) {
        yield await contender.measure(load, loadSeconds).then(
          (figures) => ({ system, load, round, figures }),
          (error: unknown) => ({ system, load, round, problem: messageOf(error) }),
        );
      }
    }
  }
}

const WARM_TURNS = 3;

/**
 * Like `takeTurns`, but finishes one load before the next, so that no system pauses for long. Node discards
 * much of its optimized code when a process is idle for about 40 s. The first system must have all loads.
 */
export async function* takeTurnsByLoad(
  contenders: readonly Contender[],
  rounds: number,
  seconds: number,
): AsyncGenerator<Measurement> {
  for (const load of contenders[0]!.loads) {
    const withLoad = contenders
      .filter(({ loads }) => loads.includes(load))
      .map((each) => ({
        ...each,
        loads: [load],
        warmSeconds: each.warmSeconds / each.loads.length / WARM_TURNS,
      }));
    for (let turn = 1; turn <= WARM_TURNS; turn++)
      yield* takeTurns(withLoad, turn === WARM_TURNS ? rounds : 0, seconds);
  }
}

/** Prints the table when the run ends, also if it is interrupted. */
export async function compareSideBySide(
  contenders: readonly Contender[],
  { setup, loads }: Pick<Results, 'loads' | 'setup'>,
  { rounds, seconds, fsync, json }: OptionValues<typeof TURN_OPTIONS>,
  { signal, defer }: RunContext,
): Promise<void> {
  const machine = `${availableParallelism()} cores, Node ${process.versions.node}`;
  const measurements: Measurement[] = [];
  const results: Results = {
    setup: `${machine}, ${fsync ? 'fsync' : 'no fsync'}, ${setup}.`,
    systems: contenders.map(({ name }) => name),
    loads,
    measurements,
  };
  defer(() => process.stdout.write(renderResults(results)));
  for await (const measurement of takeTurnsByLoad(contenders, rounds, seconds)) {
    if (signal.aborted) return;
    const { system, load, round, figures, problem } = measurement;
    const summary =
      figures === undefined
        ? `failed: ${problem}`
        : `${count(figures.perSecond)} per second, ${significant(figures.serverCpuUs)} µs each`;
    progress(`[${count(process.uptime())} s] ${roundName(round)}, ${system}, ${load}: ${summary}`);
    measurements.push(measurement);
    if (json !== undefined) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
  }
}
