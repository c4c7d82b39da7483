// Reads the output of load/TransactionLoad.java and formats the results of several rounds: medians with their
// range.
import { alignedTable, count, fixed } from '../report.ts';
import { median, range } from '../rounds.ts';

export interface Measurement {
  readonly system: string;
  /** False: as many records, without a transaction. */
  readonly transactional: boolean;
  /** In each transaction. */
  readonly records: number;
  readonly perSecond: number;
  /** Until the commit, or the flush of the producer, returned. */
  readonly endP50Ms: number;
  readonly endP99Ms: number;
  /** From the beginning of the commit until a consumer with read_committed had all records. */
  readonly visibleP50Ms: number;
  readonly visibleP99Ms: number;
}

const HEADERS = [
  'RECORDS',
  'SYSTEM',
  'TRANSACTIONS/S',
  'WITHOUT/S',
  'OVERHEAD',
  'COMMIT-P50-MS',
  'P99',
  'VISIBLE-P50-MS',
  'P99',
  'WITHOUT-P50-MS',
] as const;

/** Throws if the program printed no measurements. */
export function parseLoad(system: string, output: string): readonly Measurement[] {
  const lines = output.split('\n').filter((line) => line.startsWith('{'));
  if (lines.length === 0) throw new Error(`the load program printed no measurements: ${output.trim()}`);
  return lines.map((line) => ({ system, ...(JSON.parse(line) as Omit<Measurement, 'system'>) }));
}

/**
 * One row for each size and system. The overhead is the median time of a transaction compared with the same
 * records without one.
 */
export function renderTransactions(results: readonly Measurement[]): string {
  const measurementKey = ({ records, system }: Measurement): string => `${records} ${system}`;
  const groups = [...new Set(results.map(measurementKey))].map((key) =>
    results.filter((each) => measurementKey(each) === key),
  );
  const rows = groups.sort(([one], [other]) => one!.records - other!.records).map(row);
  return alignedTable([HEADERS, ...rows]);
}

function row(group: readonly Measurement[]): readonly string[] {
  const { records, system } = group[0]!;
  const inside = group.filter(({ transactional }) => transactional);
  const without = group.filter(({ transactional }) => !transactional);
  const tenths = (value: number): string => fixed(value, 1);
  const overhead =
    median(without.map(({ perSecond }) => perSecond)) / median(inside.map(({ perSecond }) => perSecond));
  const figures = (
    of: readonly Measurement[],
    name: keyof Omit<Measurement, 'system' | 'transactional'>,
    format = tenths,
  ): string =>
    range(
      of.map((each) => each[name]),
      format,
    );
  return [
    ...[String(records), system, figures(inside, 'perSecond', count), figures(without, 'perSecond', count)],
    `${fixed(overhead, 1)}x`,
    ...[figures(inside, 'endP50Ms'), figures(inside, 'endP99Ms')],
    ...[figures(inside, 'visibleP50Ms'), figures(inside, 'visibleP99Ms')],
    figures(without, 'visibleP50Ms'),
  ];
}
