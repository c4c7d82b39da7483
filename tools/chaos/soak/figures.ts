// The figures that a soak test samples and plots.

/** The ID of the node that is never restarted. */
export const SPARED_NODE = 1;

export const seriesOfNode = ({ id }: { readonly id: number }): string => `node ${id}`;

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
  /**
   * The median of a healthy figure may change by this amount or by this fraction of its value, whichever is
   * more. Without this field, the trend is not judged.
   */
  readonly noise?: readonly [amount: number, fraction: number];
  /**
   * The memory of a healthy node rises ever more slowly for hours, as V8 compiles more code and bounded
   * caches fill. This is the rise for each doubling of the node's age, as measured in a run of two hours.
   */
  readonly settling?: number;
  /**
   * In a run of two hours or more, the low point of the figure must rise by less than this fraction in the
   * last hour.
   */
  readonly maxHourlyRise?: number;
  /** The limit for the median of the last sixth of the run. */
  readonly max?: number;
  /** The figure starts again with the process, so it is judged only on the node that is never restarted. */
  readonly isOfProcess?: true;
  readonly isLogarithmic?: true;
}

export const FIGURES: Readonly<Record<string, Figure>> = {
  rss: { title: 'RSS, MiB', noise: [5, 0.05], settling: 7, maxHourlyRise: 0.02, isOfProcess: true },
  heap: { title: 'data in the heap, MiB', noise: [1, 0.02], settling: 1.8, isOfProcess: true },
  code: { title: 'compiled code, MiB' },
  external: { title: 'buffers, MiB', noise: [2, 0.05], isOfProcess: true },
  native: { title: 'native memory in use, MiB', noise: [3, 0.05], isOfProcess: true },
  program: { title: 'pages of Node and its libraries, MiB' },
  freeHeap: { title: 'garbage and free pages of V8, MiB' },
  freeNative: { title: 'garbage and free pages of malloc, MiB' },
  descriptors: { title: 'file descriptors', noise: [10, 0.05], isOfProcess: true },
  timers: { title: 'timers', noise: [10, 0.05], isOfProcess: true },
  series: { title: 'series in /metrics', noise: [50, 0.1], isOfProcess: true },
  disk: { title: 'disk without metadata, KiB', noise: [100, 0.1] },
  files: { title: 'files and folders', noise: [10, 0.05] },
  // The metadata log shrinks by a segment of 1 MiB at a time, and LevelDB compacts after 4 MiB of writes. One
  // such cycle can take most of the run or longer, so these two figures have limits instead of a trend. The
  // limit of the log is just above one segment, so that a log that never shrinks exceeds it within an hour.
  __cluster_metadata: { title: '__cluster_metadata, KiB', max: 1_152 },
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

/** These figures add up to the RSS. */
export const MEMORY_PARTS = ['program', 'heap', 'code', 'external', 'native', 'freeHeap', 'freeNative'];

export const seriesNames = (samples: readonly Sample[], figure: string): string[] =>
  [...new Set(samples.flatMap(({ values }) => Object.keys(values[figure] ?? {})))].sort();
