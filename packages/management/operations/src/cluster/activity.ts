// Adds up the recorded activity of all brokers. A value that no broker has recorded is null, never 0.
import type { ActivityDescription, ActivitySample, BrokerActivity } from '@tidemark/client/admin';

type Amount = Exclude<keyof ActivitySample, 'timestampMs' | 'produceLatencyCounts'>;

export interface ClusterActivity {
  /** Time between two samples, or 0 if no broker records its activity. */
  readonly intervalMs: number;
  /**
   * Times of the samples, evenly spaced and ascending. `isPartial` and every series have one element per
   * time.
   */
  readonly timestampsMs: readonly number[];
  /**
   * For each time, true if the totals lack a broker, because that broker does not respond or started later.
   */
  readonly isPartial: readonly boolean[];
  readonly series: Readonly<Record<Amount | 'produceP50Ms' | 'produceP99Ms', readonly (number | null)[]>>;
}

const HOUR_MS = 3_600_000;

export function clusterActivity({ brokers, unreachable }: ActivityDescription): ClusterActivity {
  const { intervalMs = 0, latencyBoundsMs = [] } = brokers.find((broker) => broker.intervalMs > 0) ?? {};
  const timestampsMs = timeline(
    brokers.filter(({ samples }) => samples.length > 0),
    intervalMs,
  );
  const byTime = new Map(timestampsMs.map((timestampMs): [number, ActivitySample[]] => [timestampMs, []]));
  for (const { samples } of brokers)
    for (const sample of samples) byTime.get(sample.timestampMs)?.push(sample);
  const slots = [...byTime.values()];
  const total = (name: Amount) =>
    slots.map((samples) => {
      const values = samples.map((sample) => sample[name]);
      return values.length === 0 || values.includes(-1) ? null : rounded(sum(values));
    });
  // Percentiles of brokers cannot be combined, but their histograms can.
  const histograms = slots.map((samples) =>
    (samples[0]?.produceLatencyCounts ?? []).map((_, at) =>
      sum(samples.map((each) => each.produceLatencyCounts[at] ?? 0)),
    ),
  );
  return {
    intervalMs,
    timestampsMs,
    isPartial: slots.map(({ length }) => length < brokers.length + unreachable.length),
    series: {
      bytesInPerSecond: total('bytesInPerSecond'),
      bytesOutPerSecond: total('bytesOutPerSecond'),
      recordsInPerSecond: total('recordsInPerSecond'),
      recordsOutPerSecond: total('recordsOutPerSecond'),
      consumerLag: total('consumerLag'),
      waitingJobs: total('waitingJobs'),
      produceP50Ms: histograms.map((counts) => quantile(0.5, counts, latencyBoundsMs)),
      produceP99Ms: histograms.map((counts) => quantile(0.99, counts, latencyBoundsMs)),
    },
  };
}

function timeline(brokers: readonly BrokerActivity[], intervalMs: number): number[] {
  if (brokers.length === 0) return [];
  const starts = brokers.map(({ samples }) => samples[0]!.timestampMs);
  const ends = brokers.map(({ samples }) => samples.at(-1)!.timestampMs);
  const [oldestMs, newestMs] = [Math.min(...starts), Math.max(...ends)];
  // Brokers neither start nor finish a sample at the same moment. That must not look like a dip at either
  // end.
  const startMs = starts.includes(oldestMs + intervalMs) ? oldestMs + intervalMs : oldestMs;
  const endMs = ends.includes(newestMs - intervalMs) ? newestMs - intervalMs : newestMs;
  const length = Math.min(endMs - startMs + intervalMs, HOUR_MS) / intervalMs;
  return Array.from({ length }, (_, at) => endMs - (length - 1 - at) * intervalMs);
}

/** Interpolates within a bucket. Values above the last bound count as that bound. */
function quantile(fraction: number, counts: readonly number[], bounds: readonly number[]): number | null {
  let rank = fraction * sum(counts);
  for (const [at, count] of counts.entries()) {
    const lower = bounds[at - 1] ?? 0;
    if (count > 0 && rank <= count) return rounded(lower + (((bounds[at] ?? lower) - lower) * rank) / count);
    rank -= count;
  }
  return null;
}

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
const rounded = (value: number): number => Math.round(100 * value) / 100;
