// The figures that a soak test samples and plots, and the rule for whether one of them still grows.

export const INTERNAL_TOPICS = [
  '__consumer_offsets',
  '__transaction_state',
  '__share_group_state',
  '__schedules',
];

/** One line of the file of samples. Values are by figure, and then by series, such as a node. */
export interface Sample {
  readonly minute: number;
  readonly values: Readonly<Record<string, Readonly<Record<string, number>>>>;
}

export interface Figure {
  readonly title: string;
  /** A rise counts as growth if it exceeds both this amount and this fraction of the value. Undefined: the trend is not judged. */
  readonly noise?: readonly [amount: number, fraction: number];
  /** A higher value counts as growth. */
  readonly max?: number;
  /** The figure starts again with the process, so it is judged only on the node that is never restarted. */
  readonly isOfProcess?: true;
  readonly isLogarithmic?: true;
}

export const FIGURES: Readonly<Record<string, Figure>> = {
  heap: { title: 'heap without garbage and code, MiB', noise: [1, 0.02], isOfProcess: true },
  external: { title: 'buffers, MiB', noise: [2, 0.05], isOfProcess: true },
  rss: { title: 'RSS, MiB', noise: [5, 0.05], isOfProcess: true },
  descriptors: { title: 'file descriptors', noise: [10, 0.05], isOfProcess: true },
  timers: { title: 'timers', noise: [10, 0.05], isOfProcess: true },
  series: { title: 'series in /metrics', noise: [50, 0.1], isOfProcess: true },
  disk: { title: 'disk without metadata, KiB', noise: [100, 0.1] },
  files: { title: 'files and folders', noise: [10, 0.05] },
  // The log shrinks by a segment of 1 MiB at a time, and LevelDB by its write buffer of 4 MiB. Both take too long for a trend.
  __cluster_metadata: { title: '__cluster_metadata, KiB', max: 1_536 },
  snapshots: { title: 'metadata store, KiB', max: 10_240 },
  ...Object.fromEntries(
    INTERNAL_TOPICS.map((topic) => [topic, { title: `${topic}, KiB`, noise: [15, 0.1] }]),
  ),
  bucket: { title: 'bucket, KiB', noise: [100, 0.1] },
  objects: { title: 'objects in the bucket', noise: [10, 0.1] },
  p50: { title: 'median time to an acknowledgement, ms', noise: [20, 1], isLogarithmic: true },
  p99: { title: 'p99 of the time to an acknowledgement, ms', isLogarithmic: true },
  clients: { title: 'heap of all clients, MiB', noise: [3, 0.05] },
  cpu: { title: 'CPU, % of a core' },
  suspended: { title: 'time for which the test was suspended, s' },
};

export const seriesNames = (samples: readonly Sample[], figure: string): string[] =>
  [...new Set(samples.flatMap(({ values }) => Object.keys(values[figure] ?? {})))].sort();

const median = (values: readonly number[]): number =>
  [...values].sort((a, b) => a - b)[values.length >> 1] ?? NaN;

/**
 * Describes each series that grows in the second half of the samples. That half is divided into three parts, whose medians must rise from
 * each to the next. So neither the peaks during faults nor a single step count as growth.
 */
export function findGrowth(samples: readonly Sample[], sparedSeries: string): string[] {
  const sixth = (index: number): readonly Sample[] =>
    samples.slice((index * samples.length) / 6, ((index + 1) * samples.length) / 6);
  return Object.entries(FIGURES).flatMap(([figure, { title, noise, max = Infinity, isOfProcess }]) =>
    (isOfProcess ? [sparedSeries] : seriesNames(samples, figure)).flatMap((series) => {
      const medianOf = (index: number): number =>
        median(sixth(index).flatMap(({ values }) => values[figure]?.[series] ?? []));
      const [first, second, third] = [medianOf(3), medianOf(4), medianOf(5)];
      if (third > max) return [`${title}, ${series}: ${third} is above ${max}`];
      const grows =
        noise !== undefined &&
        first < second &&
        second < third &&
        third - first > Math.max(noise[0], noise[1] * first);
      return grows ? [`${title}, ${series}: ${first}, ${second}, ${third}`] : [];
    }),
  );
}
