// Implements RecordService.ReadRecords, which reads a topic without a consumer group. The broker persists
// nothing about a reader: responses carry a resume token with the offsets at which reading continues.

import {
  definePublicStream,
  HANDLER_BYTES,
  longWork,
  type MessageStream,
  type StreamHandler,
} from '@tidemark/api';
import type { TidemarkError } from '@tidemark/core';
import type { IdBytes, Trailer } from '@tidemark/grpc';
import type { ReadRecordsRequestOutput, RecordGap } from '@tidemark/messages';
import type { PartitionFeed } from './partition-feed.ts';
import {
  deletedTopicError,
  maxTokenBytes,
  planRead,
  readerToken,
  type ReadPlan,
  type RemainingRange,
} from './read-plan.ts';
import { ReadingClient, type ReadingContext } from './reading-client.ts';
import { RecordFeed, type RecordSink, type Room } from './record-feed.ts';
import { RecordOutbox, type RecordsResponse } from './record-outbox.ts';

type Stream = MessageStream<ReadRecordsRequestOutput, RecordsResponse>;

const NO_DELIVERY_ID: IdBytes = { bytes: new Uint8Array(0), length: 0 };

export const readRecords = definePublicStream({
  name: 'ReadRecords',
  cost: HANDLER_BYTES,
  liveness: (request) => request.liveness,
  open(context: ReadingContext, stream: Stream): StreamHandler {
    const client = new ReadingClient(context, stream, 'reader', (thrown) => end(thrown));
    const outbox = new RecordOutbox(context, stream);
    let reader: TopicReader | undefined;
    const stop = (): void => {
      reader?.close();
      client.close();
    };
    const end = (thrown?: unknown): void => {
      stop();
      if (thrown === undefined) stream.end();
      else stream.fail(thrown);
    };
    const start = ({ ranges, ...plan }: ReadPlan): Promise<void> => {
      client.signal.throwIfAborted();
      reader = new TopicReader(client, outbox, plan, end);
      return reader.start(ranges);
    };
    stream.onMessage((request) => void client.supervise(planRead(client, request).then(start)));
    return { close: stop };
  },
});

class TopicReader implements RecordSink {
  readonly trailerBytes = 0;
  readonly #client: ReadingClient;
  readonly #outbox: RecordOutbox;
  /** The feed has the current positions, so the first ones are not kept. */
  readonly #plan: Omit<ReadPlan, 'ranges'>;
  readonly #feed: RecordFeed;
  readonly #end: (error?: TidemarkError) => void;
  #recordCount: number;
  #hasCaughtUp = false;

  constructor(
    client: ReadingClient,
    outbox: RecordOutbox,
    plan: Omit<ReadPlan, 'ranges'>,
    end: (error?: TidemarkError) => void,
  ) {
    this.#client = client;
    this.#outbox = outbox;
    this.#plan = plan;
    this.#end = end;
    this.#recordCount = plan.recordCount;
    this.#feed = new RecordFeed(client, outbox, this, { ...plan, stopsAtEnd: !plan.follows });
  }

  get tokenBytes(): number {
    return maxTokenBytes(this.#feed.partitions.size);
  }

  /** No partition is read before `started` is sent, and every token has all of them. */
  async start(ranges: readonly RemainingRange[]): Promise<void> {
    const [client, feed] = [this.#client, this.#feed];
    const { topic, topicId, follows, knowsEnds } = this.#plan;
    const work = longWork(client.context, client.caller);
    await work.forEach(ranges, ({ partition, offset, leaderEpoch, length }) => {
      const endOffset = knowsEnds || !follows ? offset + length : undefined;
      if (follows || length > 0) feed.add({ topic, topicId, partition, offset, leaderEpoch }, endOffset);
    });
    client.signal.throwIfAborted();
    const positions = ranges.map(({ partition, offset }) => ({ topic, partition, offset }));
    for (const { partition, offset } of this.#addNewPartitions())
      positions.push({ topic, partition, offset });
    client.watchTopics([topic], () => {
      for (const added of this.#addNewPartitions()) feed.begin(added);
      if (!this.#hasCaughtUp) feed.findEnds();
    });
    client.memory.accept();
    this.#send({ started: { positions } });
    await work.forEach([...feed.partitions], (partition) => feed.begin(partition));
    client.signal.throwIfAborted();
    if (!knowsEnds || positions.length > ranges.length) feed.findEnds();
    feed.wake();
  }

  room(): Room {
    return { records: this.#plan.limit - this.#recordCount, bytes: Infinity };
  }

  deliver(): IdBytes {
    this.#recordCount += 1;
    return NO_DELIVERY_ID;
  }

  finishMessage(): Trailer {
    return { resumeToken: this.#token() };
  }

  #token(): Uint8Array {
    const { follows, topicId, requestHash } = this.#plan;
    const ranges = [...this.#feed.partitions].map(({ partition, offset, leaderEpoch, endOffset }) => {
      return { partition, offset, leaderEpoch, length: follows ? 0 : Math.max(0, endOffset! - offset) };
    });
    return readerToken.encode(this.#client.context.clusterId, {
      topicId,
      requestHash,
      recordCount: this.#recordCount,
      ranges,
    });
  }

  onGap(gap: RecordGap): void {
    this.#send({ gap });
  }

  onIdle(): void {
    const { follows, limit } = this.#plan;
    if (!this.#hasCaughtUp && this.#feed.isCaughtUp) {
      this.#hasCaughtUp = true;
      this.#send({ caughtUp: {} });
    }
    if (this.#recordCount >= limit || (this.#hasCaughtUp && !follows)) this.#end();
  }

  onBlocked(error: TidemarkError): void {
    this.#end(error);
  }

  close(): void {
    this.#feed.close();
  }

  #send(message: RecordsResponse): void {
    const resumeToken = this.#token();
    this.#outbox.send({ ...message, resumeToken }, resumeToken.length);
  }

  /** Gives the feed the partitions that were added to the topic. Throws if the topic was deleted. */
  #addNewPartitions(): readonly PartitionFeed[] {
    const { topic, topicId, readsNewPartitions } = this.#plan;
    if (this.#client.topicId(topic) !== topicId) throw deletedTopicError(topic);
    if (!readsNewPartitions || this.#client.partitionCount(topic) === this.#feed.partitions.size) return [];
    const known = new Set([...this.#feed.partitions].map(({ partition }) => partition));
    // Read an added partition from offset 0, because all its records were written after this reader started.
    return this.#client
      .partitions(topic)
      .filter(({ partition }) => !known.has(partition))
      .map((added) => this.#feed.add({ ...added, offset: 0, leaderEpoch: -1 }));
  }
}
