// A cell of the benchmark matrix and its measurements.

export interface Cell {
  readonly partitions: number;
  readonly sizeBytes: number;
  readonly acks: '1' | 'all';
  /**
   * `ack`: acks=all waits until the data is on disk. `os`: the data may be in the page cache. For `ack`,
   * Kafka runs with flush.messages=1.
   */
  readonly flush: 'ack' | 'os';
  /** Replication factor. min.insync.replicas is one less, but at least 1. */
  readonly replicas: number;
  readonly records: number;
  /** Records per second. Undefined: as fast as possible. */
  readonly rate: number | undefined;
}

export const minInSyncReplicas = ({ replicas }: Cell): number => Math.max(1, replicas - 1);

export interface Throughput {
  readonly recordsPerSecond: number;
  readonly megabytesPerSecond: number;
}

export interface ProduceMeasurement extends Throughput {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
}

export interface CellResult {
  readonly system: string;
  readonly cell: Cell;
  readonly produce: ProduceMeasurement | undefined;
  /** Only measured at full speed. */
  readonly consume: Throughput | undefined;
  /** Processor time of all brokers per GB (10^9 bytes of values) written and read. */
  readonly cpuSecondsPerGb: number | undefined;
  /** Average load per broker while producing, in percent of one core. */
  readonly cpuPercentProducing: number | undefined;
  /** Average load per broker with an idle topic, in percent of one core. */
  readonly cpuPercentIdle: number | undefined;
  /** Memory of the largest broker. */
  readonly rssIdleBytes: number;
  readonly rssLoadedBytes: number;
  /** Why a measurement is missing. */
  readonly problem: string | undefined;
}

/** Duration of a cell with a fixed rate. */
const RATE_SECONDS = 15;

/**
 * For each combination: one cell at full speed, with enough records to measure but at most ten million, and
 * one for each rate.
 */
export function cells(options: {
  readonly partitions: readonly number[];
  readonly sizes: readonly number[];
  readonly acks: readonly Cell['acks'][];
  readonly flushPolicies: readonly Cell['flush'][];
  readonly replicas: readonly number[];
  readonly rates: readonly number[];
  readonly megabytes: number;
}): readonly Cell[] {
  const { acks, flushPolicies, megabytes, partitions, rates, replicas, sizes } = options;
  const shapes = partitions.flatMap((count) =>
    sizes.flatMap((sizeBytes) =>
      acks.flatMap((ack) =>
        replicas.flatMap((factor) =>
          flushPolicies.map((flush) => ({
            partitions: count,
            sizeBytes,
            acks: ack,
            flush,
            replicas: factor,
          })),
        ),
      ),
    ),
  );
  return shapes.flatMap((shape) => [
    {
      ...shape,
      records: Math.min(Math.max(Math.round((megabytes * 1e6) / shape.sizeBytes), 1_000), 10_000_000),
      rate: undefined,
    },
    ...rates.map((rate) => ({ ...shape, records: rate * RATE_SECONDS, rate })),
  ]);
}
