// The results of the stream benchmark, as `--json` stores them.
import { baseLoad, CLIENTS, type Client, type Load, type Workload } from './clients.ts';

export interface Figures {
  readonly recordsPerSecond: number;
  /** Processor time per record, of all brokers together. */
  readonly brokerCpuUs: number;
  /** Processor time per record. */
  readonly clientCpuUs: number;
  /** Only for loads that measure latency. */
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
  /** The syncs of the busiest broker. Only the Go clients report them, and only on the cloud disk. */
  readonly syncsPerSecond?: number | undefined;
  /**
   * The block device wrote this many bytes for each record and broker, with the file system's own writes and
   * those of other programs. Only the Go clients report it.
   */
  readonly diskBytes?: number | undefined;
  /** Of the largest broker, after the load. */
  readonly rssBytes: number;
}

export interface Outcome {
  /** Missing if the load failed. */
  readonly figures?: Figures;
  /** Why the load failed, or what was wrong with the cluster afterwards. */
  readonly problem?: string | undefined;
}

/** A system with one of its clients. */
export interface Pairing {
  readonly system: string;
  readonly client: Client;
}

export interface Measurement extends Pairing, Workload, Outcome {
  /** 0 for all passes of the warm-up, which do not count for the medians. */
  readonly round: number;
}

export interface Results {
  /** Describes the machine and the options. */
  readonly setup: string;
  readonly pairings: readonly Pairing[];
  /** How long the warm-up of each system took. */
  readonly warmSeconds: Readonly<Record<string, number>>;
  /** In these systems, acknowledged records survive a power failure of all servers. */
  readonly durableSystems: readonly string[];
  readonly workloads: readonly Workload[];
  readonly measurements: readonly Measurement[];
}

export const isKafka = (system: string): boolean => system.startsWith('Apache Kafka');

/** The names of the builds of Tidemark begin with these words. */
export const BUILD_NAMES = { own: 'Tidemark', before: 'Before' } as const;

export const systemNames = ({ pairings }: Results): readonly string[] => [
  ...new Set(pairings.map(({ system }) => system)),
];

export const pairingsWith = ({ pairings }: Results, load: Load): readonly Pairing[] =>
  pairings.filter(({ client }) => CLIENTS[client].loads.includes(load));

/** The figure by which the results of a load are compared. */
export function mainFigure(load: Load): 'p50Ms' | 'p99Ms' | 'recordsPerSecond' {
  if (load === 'steady') return 'p99Ms';
  return ['fanout', 'quiet', 'jobs'].includes(baseLoad(load)) ? 'p50Ms' : 'recordsPerSecond';
}

export const measurementsFor = (
  { measurements }: Results,
  { system, client }: Pairing,
  { load, partitions }: Workload,
): readonly Measurement[] =>
  measurements.filter(
    (each) =>
      each.system === system &&
      each.client === client &&
      each.load === load &&
      each.partitions === partitions,
  );

/** One value for each round in which the load succeeded. */
export const valuesOf = (
  results: Results,
  pairing: Pairing,
  workload: Workload,
  figure: keyof Figures,
): readonly number[] =>
  measurementsFor(results, pairing, workload)
    .filter(({ round }) => round > 0)
    .flatMap(({ figures }) => figures?.[figure] ?? []);

/** The highest RSS of a broker after any load. Undefined if no load succeeded. */
export function highestRssMebibytes({ measurements }: Results, system: string): number | undefined {
  const values = measurements
    .filter((each) => each.system === system)
    .flatMap(({ figures }) => figures?.rssBytes ?? []);
  return values.length === 0 ? undefined : Math.max(...values) / 1_048_576;
}
