// Decides whether a system is warm. A warm-up consists of passes over all loads, and ends when no rate rises
// any more. Single passes differ by more than the tolerance, so medians of several are compared.
import { median } from '../rounds.ts';
import { CLIENTS, isReplay, type Workload } from './clients.ts';
import { mainFigure, measurementsFor, valuesOf, type Pairing, type Results } from './results.ts';

export const COMPARED_PASSES = 3;
export const TOLERATED_RISE = 0.05;

export interface WarmUpSeries {
  readonly pairing: Pairing;
  readonly workload: Workload;
  /** Records per second in each pass that succeeded. */
  readonly rates: readonly number[];
  /** The rate rose by this share in the last passes; 0.1 means 10 %. It is undefined with too few passes. */
  readonly rise: number | undefined;
  /**
   * The rounds were faster than the last passes by this share. A high value shows that the warm-up ended
   * early.
   */
  readonly laterRise: number | undefined;
}

const isFirst = (workloads: readonly Workload[], workload: Workload): boolean =>
  workloads.find(({ load }) => load === workload.load) === workload;

/**
 * A pass runs each load only with its fewest partitions, because their number does not change the code that
 * runs.
 */
export const warmUpWorkloads = (workloads: readonly Workload[]): readonly Workload[] =>
  workloads.filter(
    (workload) =>
      isFirst(workloads, workload) ||
      // A replay needs the topic of the bulk before it.
      (workload.load === 'bulk' &&
        workloads.some(
          (later) =>
            isReplay(later.load) && later.partitions === workload.partitions && isFirst(workloads, later),
        )),
  );

function lastRise(rates: readonly number[]): number | undefined {
  if (rates.length < 2 * COMPARED_PASSES) return undefined;
  return (
    median(rates.slice(-COMPARED_PASSES)) / median(rates.slice(-2 * COMPARED_PASSES, -COMPARED_PASSES)) - 1
  );
}

/** One series for each load that the system's first client runs at full speed. */
export function warmUpSeries(results: Results, system: string): readonly WarmUpSeries[] {
  const pairing = results.pairings.find((each) => each.system === system)!;
  return warmUpWorkloads(results.workloads)
    .filter(
      ({ load }) => mainFigure(load) === 'recordsPerSecond' && CLIENTS[pairing.client].loads.includes(load),
    )
    .map((workload) => {
      const passes = measurementsFor(results, pairing, workload).filter(({ round }) => round === 0);
      const rates = passes.flatMap(({ figures }) => figures?.recordsPerSecond ?? []);
      const later = valuesOf(results, pairing, workload, 'recordsPerSecond');
      const laterRise =
        rates.length === 0 || later.length === 0
          ? undefined
          : median(later) / median(rates.slice(-COMPARED_PASSES)) - 1;
      return { pairing, workload, rates, rise: lastRise(rates), laterRise };
    });
}

export function isWarm(results: Results, system: string): boolean {
  const series = warmUpSeries(results, system);
  return series.length > 0 && series.every(({ rise }) => rise !== undefined && rise <= TOLERATED_RISE);
}
