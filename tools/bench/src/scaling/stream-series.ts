// The cost of streams that get no records: to open them, to keep them, and to tell them of a new topic.
import { Channel, clusterService, recordService, type CallDefinition } from '@tidemark/grpc';
import type { ScalingBroker } from './broker.ts';
import type { Series } from './figures.ts';
import { TOPIC } from './load.ts';
import { createTopic, eachSize, idle, pause, withAdmin, type Progress } from './series.ts';

const STREAMS_PER_CONNECTION = 50;
const OPENED_AT_ONCE = 20;
const WIDE_STREAMS = 100;
const WATCHED = { topics: 300, partitions: 10 };
const NEW_TOPICS = 20;

class OpenStreams {
  readonly #broker: ScalingBroker;
  readonly #channels: Channel[] = [];
  #count = 0;
  #error: Error | undefined;

  private constructor(broker: ScalingBroker) {
    this.#broker = broker;
  }

  /** Rejects if a stream has failed before `measure` has ended. */
  static async use<T>(broker: ScalingBroker, measure: (streams: OpenStreams) => Promise<T>): Promise<T> {
    const streams = new OpenStreams(broker);
    try {
      const result = await measure(streams);
      if (streams.#error !== undefined) throw streams.#error;
      return result;
    } finally {
      for (const channel of streams.#channels) channel.close();
    }
  }

  /** Opens `count` streams, and returns the broker's CPU time for each, in ms. */
  async add(kind: 'consumer' | 'reader' | 'watch', count: number): Promise<number> {
    const { ConsumeRecords, ReadRecords } = recordService;
    const isCaughtUp = (response: { readonly kind?: string }): boolean => response.kind === 'caughtUp';
    const open = {
      reader: () => this.#open(ReadRecords, { topic: TOPIC, follow: true }, isCaughtUp),
      // Each consumer has a group of its own, so that it gets all partitions.
      consumer: () =>
        this.#open(ConsumeRecords, { join: { group: `group-${this.#count}`, topics: [TOPIC] } }, isCaughtUp),
      watch: () => this.#open(clusterService.WatchMetadata, { allTopics: true }, () => true),
    }[kind];
    this.#broker.usage();
    for (let left = count; left > 0; left -= OPENED_AT_ONCE)
      await Promise.all(Array.from({ length: Math.min(left, OPENED_AT_ONCE) }, open));
    return (1_000 * this.#broker.usage().cpuSeconds) / count;
  }

  #open<Request, Response>(
    method: CallDefinition<Request, Response> & { readonly requestStream: boolean },
    request: NoInfer<Request>,
    isOpen: (response: NoInfer<Response>) => boolean,
  ): Promise<void> {
    if (this.#count++ % STREAMS_PER_CONNECTION === 0) this.#channels.push(new Channel(this.#broker.address));
    const stream = this.#channels.at(-1)!.stream(method);
    return new Promise((resolve, reject) => {
      stream.on('data', (response: Response) => isOpen(response) && resolve());
      stream.on('error', (error: Error) => reject((this.#error ??= error)));
      stream.write(request);
      if (!method.requestStream) stream.end();
    });
  }
}

const STREAM_COLUMNS = ['READER-OPEN-CPU-MS', 'CONSUMER-OPEN-CPU-MS', 'IDLE-CPU-%', 'RSS-MB'];

async function measureStreams(broker: ScalingBroker, count: number, partitions: number): Promise<number[]> {
  await createTopic(broker, partitions);
  // The first consumer creates the internal topic, and both kinds of streams load their code.
  await OpenStreams.use(broker, (streams) => streams.add('consumer', 1).then(() => streams.add('reader', 1)));
  return OpenStreams.use(broker, async (streams) => {
    const readerMs = await streams.add('reader', count / 2);
    const consumerMs = await streams.add('consumer', count / 2);
    const { cpuPercent, rssMebibytes } = await idle(broker);
    return [readerMs, consumerMs, cpuPercent, rssMebibytes];
  });
}

export async function streamSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [500, 5_000],
    isSmall,
    (size) => progress(`${size} idle streams`),
    (count, broker) => measureStreams(broker, count, 3),
  );
  const name = 'Idle readers and consumers of 3 partitions';
  return { name, size: 'STREAMS', columns: STREAM_COLUMNS, plotted: [0, 1, 2, 3], lines };
}

export async function wideStreamSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const lines = await eachSize(
    [30, 300],
    isSmall,
    (size) => progress(`streams of ${size} partitions`),
    (partitions, broker) => measureStreams(broker, WIDE_STREAMS, partitions),
  );
  const name = `Partitions of ${WIDE_STREAMS} idle readers and consumers`;
  return { name, size: 'PARTITIONS', columns: STREAM_COLUMNS, plotted: [0, 1, 2, 3], lines };
}

/** Returns the broker's CPU time for one new topic, in ms. The pauses keep watches from merging changes. */
function newTopicMs(broker: ScalingBroker, prefix: string): Promise<number> {
  return withAdmin(broker, async (admin) => {
    await pause(1);
    broker.usage();
    for (let at = 0; at < NEW_TOPICS; at++) {
      await admin.topics.create({ name: `${prefix}-${at}`, partitions: WATCHED.partitions });
      await pause(0.2);
    }
    return (1_000 * broker.usage().cpuSeconds) / NEW_TOPICS;
  });
}

/** A consumer that subscribes to a pattern watches all topics. */
export async function watchSeries(isSmall: boolean, progress: Progress): Promise<Series> {
  const { topics, partitions } = WATCHED;
  const lines = await eachSize(
    [12, 120],
    isSmall,
    (size) => progress(`${size} watches of all topics`),
    async (count, broker) => {
      await withAdmin(broker, async (admin) => {
        for (let at = 0; at < topics; at++) await admin.topics.create({ name: `old-${at}`, partitions });
      });
      const aloneMs = await newTopicMs(broker, 'unwatched');
      return OpenStreams.use(broker, async (streams) => {
        const openMs = await streams.add('watch', count);
        return [openMs, aloneMs, await newTopicMs(broker, 'watched')];
      });
    },
  );
  return {
    name: `Pattern consumers: one new topic next to ${topics * partitions} partitions`,
    size: 'WATCHES',
    columns: ['OPEN-CPU-MS', 'UNWATCHED-TOPIC-CPU-MS', 'WATCHED-TOPIC-CPU-MS'],
    plotted: [0, 1, 2],
    lines,
  };
}
