// Formats several rounds of the same matrix: the median of each figure, with its range in brackets. Rounds
// alternate between the systems, so that changes in the machine's speed affect all of them.
import type { CellResult } from './cell.ts';
import { alignedTable, count, fixed } from './report.ts';

const HEADERS = [
  'PARTITIONS',
  'SIZE',
  'ACKS',
  'FLUSH',
  'RATE',
  'SYSTEM',
  'PRODUCE/S',
  'P50-MS',
  'P99-MS',
  'CPU-US/RECORD',
  'RSS-LOADED',
  'FAILED',
] as const;

/**
 * Measures the systems one after the other, in reverse order in every other round. Progress goes to stderr.
 */
export async function measureInTurn<T>(
  rounds: number,
  systems: readonly string[],
  measure: (system: string) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  const results: T[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const system of round % 2 === 0 ? systems : [...systems].reverse()) {
      process.stderr.write(`round ${round + 1} of ${rounds}: ${system}\n`);
      results.push(...(await measure(system)));
    }
  }
  return results;
}

/** Throws a RangeError if there are no values. */
export function median(values: readonly number[]): number {
  if (values.length === 0) throw new RangeError('there is no median without values');
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

/** The median with the range in brackets. */
export function range(values: readonly (number | undefined)[], format: (value: number) => string): string {
  const known = values.filter((value) => value !== undefined);
  if (known.length === 0) return '-';
  const middle = format(median(known));
  return known.length === 1
    ? middle
    : `${middle} (${format(Math.min(...known))}-${format(Math.max(...known))})`;
}

/**
 * Processor time of all brokers per record written, in µs. At full speed this includes reading the record.
 */
const cpuPerRecordUs = ({ cpuSecondsPerGb, cell }: CellResult): number | undefined =>
  cpuSecondsPerGb === undefined ? undefined : (cpuSecondsPerGb * cell.sizeBytes) / 1_000;

/** `rounds` has the results of one cell and system. */
function row(rounds: readonly CellResult[]): readonly string[] {
  const { cell, system } = rounds[0]!;
  const tenths = (value: number): string => fixed(value, 1);
  return [
    String(cell.partitions),
    String(cell.sizeBytes),
    cell.acks,
    cell.flush,
    cell.rate === undefined ? 'full' : String(cell.rate),
    system,
    range(
      rounds.map(({ produce }) => produce?.recordsPerSecond),
      count,
    ),
    range(
      rounds.map(({ produce }) => produce?.p50Ms),
      tenths,
    ),
    range(
      rounds.map(({ produce }) => produce?.p99Ms),
      tenths,
    ),
    range(rounds.map(cpuPerRecordUs), tenths),
    range(
      rounds.map(({ rssLoadedBytes }) => rssLoadedBytes),
      (bytes) => `${Math.round(bytes / 1_048_576)}M`,
    ),
    String(rounds.filter(({ problem }) => problem !== undefined).length),
  ];
}

/** `results` are in the order of the matrix, and within a cell in the order of the systems. */
export function renderRounds(results: readonly CellResult[]): string {
  const groups = new Map<string, CellResult[]>();
  for (const result of results) {
    const key = JSON.stringify([result.cell, result.system]);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [result]);
    else group.push(result);
  }
  return alignedTable([HEADERS, ...[...groups.values()].map(row)]);
}
