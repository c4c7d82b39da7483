// The results of the stream benchmark, as `--json` stores them.

/** In the order in which they run. `load/streams/main.go` implements them. */
export const LOADS = ['bulk', 'replay', 'lz4', 'services', 'steady', 'fanout'] as const;
export type Load = (typeof LOADS)[number];

export interface Figures {
  readonly recordsPerSecond: number;
  /** Processor time per record, of all brokers together. */
  readonly brokerCpuUs: number;
  /** Processor time per record. */
  readonly clientCpuUs: number;
  /** Only for loads that measure latency. */
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
  /** Of the largest broker, after the load. */
  readonly rssBytes: number;
}

export interface Outcome {
  /** Missing if the load failed. */
  readonly figures?: Figures;
  /** Why the load failed, or what was wrong with the cluster afterwards. */
  readonly problem?: string | undefined;
}

export interface Measurement extends Outcome {
  readonly system: string;
  readonly load: Load;
  /** 0 is the warm-up, which counts only for memory. */
  readonly round: number;
}

export interface Results {
  /** Describes the machine and the options. */
  readonly setup: string;
  readonly systems: readonly string[];
  readonly loads: readonly Load[];
  readonly measurements: readonly Measurement[];
}

/** One value for each round in which the load succeeded. */
export const valuesOf = (
  { measurements }: Results,
  system: string,
  load: Load,
  figure: keyof Figures,
): readonly number[] =>
  measurements
    .filter((each) => each.system === system && each.load === load && each.round > 0)
    .flatMap(({ figures }) => figures?.[figure] ?? []);

/** The highest RSS of a broker after any load. Undefined if no load succeeded. */
export function highestRssMebibytes({ measurements }: Results, system: string): number | undefined {
  const values = measurements
    .filter((each) => each.system === system)
    .flatMap(({ figures }) => figures?.rssBytes ?? []);
  return values.length === 0 ? undefined : Math.max(...values) / 1_048_576;
}
