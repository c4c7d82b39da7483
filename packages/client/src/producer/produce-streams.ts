// The produce streams to one broker. A request is answered when all of its partitions are, and a stream has
// only a few requests in flight. So a topic whose requests wait at the broker, such as for a job ID or a
// follower, delays everything that shares its stream. With more than one stream, each busy topic gets its
// own.
//
// Contract: a partition stays on its stream while it has batches in flight, because only a stream keeps the
// order of requests.
import type { PartitionQueue } from './partition-queue.ts';
import type { ProduceConnection } from './produce-connection.ts';

export class ProduceStreams<Request> {
  readonly #maxStreams: number;
  readonly #create: () => ProduceConnection<Request>;
  /** Map from each stream to the topic that owns it. A topic without a stream takes over any idle stream. */
  readonly #owners = new Map<ProduceConnection<Request>, string>();
  readonly #lastUsed = new WeakMap<PartitionQueue, ProduceConnection<Request>>();

  constructor(maxStreams: number, create: () => ProduceConnection<Request>) {
    this.#maxStreams = maxStreams;
    this.#create = create;
  }

  get all(): readonly ProduceConnection<Request>[] {
    return [...this.#owners.keys()];
  }

  /**
   * Returns the stream for the partition's next batch, or undefined if the batch has to wait. `filling`
   * contains the streams for which a request is being assembled, which do not count as idle.
   */
  choose(
    queue: PartitionQueue,
    filling: ReadonlyMap<ProduceConnection<Request>, unknown>,
  ): ProduceConnection<Request> | undefined {
    const stream = queue.inFlight > 0 ? this.#lastUsed.get(queue) : this.#forTopic(queue.topic, filling);
    if (stream?.hasSpace !== true) return undefined;
    this.#lastUsed.set(queue, stream);
    return stream;
  }

  #forTopic(
    topic: string,
    filling: ReadonlyMap<ProduceConnection<Request>, unknown>,
  ): ProduceConnection<Request> {
    let idle: ProduceConnection<Request> | undefined;
    let leastBusy: ProduceConnection<Request> | undefined;
    for (const [stream, owner] of this.#owners) {
      if (owner === topic) return stream;
      if (stream.inFlight === 0 && !filling.has(stream)) idle ??= stream;
      if (leastBusy === undefined || stream.oldestSentMs > leastBusy.oldestSentMs) leastBusy = stream;
    }
    if (idle === undefined && this.#owners.size === this.#maxStreams) return leastBusy!;
    const stream = idle ?? this.#create();
    this.#owners.set(stream, topic);
    return stream;
  }
}
