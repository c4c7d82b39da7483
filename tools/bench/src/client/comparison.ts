// Runs the matrix on one system after another, never on two at once, because they share the machine.
import { messageOf, processUsage, progress } from '@tidemark/harness';
import type { Cell, CellResult, ProduceMeasurement, Throughput } from '../cell.ts';
import type { TidemarkSystem } from '../tidemark-system.ts';

const GIGA = 1e9;

interface Usage {
  readonly atMs: number;
  /** Sum over all brokers. */
  readonly cpuSeconds: number;
  /** Memory of the largest broker. */
  readonly rssBytes: number;
}

function usageOf({ pids }: TidemarkSystem): Usage {
  const usages = pids.map(processUsage);
  return {
    atMs: performance.now(),
    cpuSeconds: usages.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
    rssBytes: Math.max(...usages.map(({ rssBytes }) => rssBytes)),
  };
}

/** Average load per broker, in percent of one core. */
function percentBetween({ pids }: TidemarkSystem, before: Usage, after: Usage): number {
  const seconds = (after.atMs - before.atMs) / 1_000;
  return (100 * (after.cpuSeconds - before.cpuSeconds)) / seconds / pids.length;
}

async function idlePercent(system: TidemarkSystem, seconds: number): Promise<number | undefined> {
  if (seconds === 0) return undefined;
  const before = usageOf(system);
  await new Promise((resolve) => setTimeout(resolve, seconds * 1_000));
  return percentBetween(system, before, usageOf(system));
}

async function measureCell(
  system: TidemarkSystem,
  cell: Cell,
  topic: string,
  rssIdleBytes: number,
  idleSeconds: number,
): Promise<CellResult> {
  let produce: ProduceMeasurement | undefined;
  let consume: Throughput | undefined;
  let problem: string | undefined;
  let cpuPercentIdle: number | undefined;
  let cpuPercentProducing: number | undefined;
  let before: Usage | undefined;
  try {
    await system.createTopic(topic, cell);
    cpuPercentIdle = await idlePercent(system, idleSeconds);
    before = usageOf(system);
    produce = await system.produce(topic, cell);
    cpuPercentProducing = percentBetween(system, before, usageOf(system));
    if (cell.rate === undefined) consume = await system.consume(topic, cell);
  } catch (error) {
    // Continue with the other cells after a failure. The report shows the reason.
    problem = messageOf(error);
  }
  const after = usageOf(system);
  await system.deleteTopic(topic).catch((error: unknown) => {
    problem ??= messageOf(error);
  });
  const bytesMoved = (consume === undefined ? 1 : 2) * cell.records * cell.sizeBytes;
  return {
    system: system.name,
    cell,
    produce,
    consume,
    cpuSecondsPerGb:
      problem === undefined && before !== undefined
        ? (after.cpuSeconds - before.cpuSeconds) / (bytesMoved / GIGA)
        : undefined,
    cpuPercentProducing,
    cpuPercentIdle,
    rssIdleBytes,
    rssLoadedBytes: after.rssBytes,
    problem,
  };
}

/** `idleSeconds`: how long to measure each idle topic before writing to it. 0: skip this. */
export async function measure(
  start: () => Promise<TidemarkSystem>,
  cells: readonly Cell[],
  idleSeconds: number,
): Promise<readonly CellResult[]> {
  const system = await start();
  const results: CellResult[] = [];
  try {
    const rssIdleBytes = usageOf(system).rssBytes;
    const [first] = cells;
    if (first !== undefined) {
      // Warm up the just-in-time compiler and discard the result.
      progress(`warming up ${system.name}`);
      await measureCell(system, first, 'bench-warm-up', rssIdleBytes, 0);
    }
    for (const [at, cell] of cells.entries()) {
      const { acks, flush, partitions, rate, replicas, sizeBytes } = cell;
      const speed = rate === undefined ? '' : `, ${rate} records/s`;
      progress(
        `${system.name} ${at + 1}/${cells.length}: ${partitions} partitions x ${replicas}, ${sizeBytes} B, acks=${acks}, flush=${flush}${speed}`,
      );
      results.push(
        await measureCell(system, cell, `bench-${at}`, rssIdleBytes, rate === undefined ? idleSeconds : 0),
      );
    }
  } finally {
    await system.stop();
  }
  return results;
}
