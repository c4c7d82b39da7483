// Takes batches to the leaders of their partitions, which it finds in the metadata image of this broker. The
// local leader is called directly. The batches of one turn of the event loop share a message to each other
// leader.

import { hostAndPort } from '@tidemark/config';
import type { MetadataImage, PartitionImage } from '@tidemark/controller';
import {
  failure,
  invariant,
  isFailure,
  type BrokerId,
  type Failure,
  type Timer,
  type TopicId,
} from '@tidemark/core';
import type { ForwardedBatchOutput } from '@tidemark/messages';
import type { BrokerContext } from '../../node-context.ts';
import { clientEndpoint } from '../cluster/metadata-responses.ts';
import { appendForwarded } from './forward-produce.ts';
import { forwardedBytes, LeaderLink, type ForwardStream, type OnResult } from './leader-link.ts';

/** Calls LogService.ForwardProduce on the PEER listener at `host:port`. Failures are events of the stream. */
export type OpenForwardStream = (address: string) => ForwardStream;

export type RoutedBatch = Omit<ForwardedBatchOutput, 'correlationId' | 'leaderEpoch'>;

/**
 * While at least `BUSY_WRITES` writes are in flight, the router flushes at most once per `BUSY_INTERVAL_MS`,
 * to form larger batches.
 */
const BUSY_WRITES = 8;
const BUSY_INTERVAL_MS = 5;

/**
 * A flush and a batch end after this many plain records, or others with the same `recordWeight`. One call
 * with 100,000 records with IDs would otherwise block the event loop for 600 ms. A flush carries the records
 * of all clients, so it cannot use `LongWork`, which charges one client.
 */
export const RECORDS_PER_FLUSH = 4_096;
/** The fixed cost of a batch, in records. */
const BATCH_COST_RECORDS = 32;

export class LeaderRouter {
  readonly #context: BrokerContext;
  readonly #open: OpenForwardStream;
  readonly #maxRequestBytes: number;
  readonly #links = new Map<BrokerId, LeaderLink>();
  #senders: (() => void)[] = [];
  /** The weight of the records that this flush has sent. */
  #flushedRecords = 0;
  #nextCorrelationId = 0;
  #turn = 0;
  #flushedMs = 0;
  #linger: Timer | undefined;
  #writesInFlight = 0;
  #isClosed = false;

  constructor(context: BrokerContext, open: OpenForwardStream) {
    this.#context = context;
    this.#open = open;
    this.#maxRequestBytes = context.config.get('socket.request.max.bytes');
    context.metadata.onImage((image) => this.#leaveFormerLeaders(image));
  }

  /** The number of flushes so far. Requests that see the same value are sent together. */
  get turn(): number {
    return this.#turn;
  }

  /** Whether the running or last flush has sent so much that further senders must wait for the next one. */
  get isFlushFull(): boolean {
    return this.#flushedRecords >= RECORDS_PER_FLUSH;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Calls `sender` at the end of this turn of the event loop, when all requests that arrived together are
   * queued. A busy broker lingers a little longer, because the fixed cost of a message and a log write equals
   * that of dozens of records.
   */
  schedule(sender: () => void): void {
    if (this.#senders.push(sender) > 1) return;
    const { clock } = this.#context;
    const leftMs = this.#flushedMs + BUSY_INTERVAL_MS - clock.monotonicMs();
    // What a full flush has left over does not linger.
    const isBusy = this.#writesInFlight >= BUSY_WRITES && !this.isFlushFull;
    if (isBusy && leftMs > 0) this.#linger = clock.setTimer(leftMs, this.#flush);
    else clock.setTimer(0, this.#flush);
  }

  /**
   * Adjusts the number of writes in flight, which decides whether the router lingers. A writer adds its
   * number of queued writes when it sends a batch, and subtracts it when the result arrives.
   */
  addWritesInFlight(count: number): void {
    this.#writesInFlight += count;
    invariant(this.#writesInFlight >= 0, 'a batch gets one result');
    if (this.#writesInFlight > 0 || this.#linger === undefined) return;
    this.#linger.cancel();
    this.#linger = undefined;
    this.#context.clock.setTimer(0, this.#flush);
  }

  /**
   * Sends a batch to its partition's leader, and later calls `onResult`. If nothing can be sent, returns an
   * error instead. Call this only from a callback passed to `schedule`, after which the links are flushed.
   * `weight` is the sum of the records' `recordWeight`.
   */
  send(batch: RoutedBatch, weight: number, onResult: OnResult): Failure | undefined {
    if (this.#isClosed) return failure('NETWORK_EXCEPTION', 'this broker is shutting down');
    const { metadata, self } = this.#context;
    const partition = findPartition(metadata.image, batch);
    if (partition === undefined || partition.leader < 0) {
      return failure('LEADER_NOT_AVAILABLE', `partition ${batch.partition} has no leader; try again later`);
    }
    const forwarded = Object.assign(batch, {
      correlationId: this.#nextCorrelationId++,
      leaderEpoch: partition.leaderEpoch,
    });
    // An oversized message would break the forwarding stream that all clients share. The limit also applies
    // if the leader is local, so that the result does not depend on which broker leads.
    const bytes = forwardedBytes(forwarded);
    if (bytes > this.#maxRequestBytes) {
      const text = `the record needs ${bytes} bytes, above socket.request.max.bytes (${this.#maxRequestBytes}); send a smaller one`;
      return failure('MESSAGE_TOO_LARGE', text);
    }
    this.#flushedRecords += BATCH_COST_RECORDS + weight;
    if (partition.leader === self) {
      void appendForwarded(this.#context, forwarded).then(onResult);
      return undefined;
    }
    const link = this.#link(partition.leader as BrokerId);
    if (isFailure(link)) return link;
    link.add(forwarded, onResult);
    return undefined;
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close('this broker is shutting down');
  }

  readonly #flush = (): void => {
    this.#linger = undefined;
    const senders = this.#senders;
    this.#senders = [];
    this.#turn += 1;
    this.#flushedMs = this.#context.clock.monotonicMs();
    this.#flushedRecords = 0;
    let at = 0;
    while (at < senders.length && !this.isFlushFull) senders[at++]!();
    if (at < senders.length) {
      // The remaining senders stay ahead of those that were scheduled meanwhile, which have set a timer.
      if (this.#senders.length === 0) this.#context.clock.setTimer(0, this.#flush);
      this.#senders = senders.slice(at).concat(this.#senders);
    }
    for (const link of this.#links.values()) link.flush();
  };

  #link(leader: BrokerId): LeaderLink | Failure {
    let link = this.#links.get(leader);
    if (link !== undefined && !link.isClosed) return link;
    const address = peerAddress(this.#context.metadata.image, leader);
    if (address === undefined) {
      return failure(
        'LEADER_NOT_AVAILABLE',
        `the leader, broker ${leader}, is fenced or has no PEER listener`,
      );
    }
    link = new LeaderLink(
      this.#context.metadata.listening,
      address,
      this.#open(address),
      this.#maxRequestBytes,
    );
    this.#links.set(leader, link);
    return link;
  }

  /**
   * Fails the batches in flight to brokers that were fenced or have lost leadership. A frozen or isolated
   * leader never responds, so these batches would otherwise wait for a timeout before they are retried.
   */
  #leaveFormerLeaders(image: MetadataImage): void {
    for (const [broker, link] of this.#links) {
      if (peerAddress(image, broker) !== link.address) link.close(`broker ${broker} was fenced`);
      link.abandon((batch) =>
        findPartition(image, batch)?.leader === broker ? undefined : failure('NOT_LEADER_OR_FOLLOWER'),
      );
      if (link.isClosed) this.#links.delete(broker);
    }
  }
}

const findPartition = (
  image: MetadataImage,
  { topicId, partition }: RoutedBatch,
): PartitionImage | undefined => image.topicById(topicId as TopicId)?.partitions[partition];

/** Returns the `host:port` of a broker's PEER listener, or undefined if the broker is unknown or fenced. */
export function peerAddress(image: MetadataImage, id: BrokerId): string | undefined {
  const broker = image.broker(id);
  const endpoint = broker === undefined || broker.fenced ? undefined : clientEndpoint(broker, 'PEER');
  return endpoint && hostAndPort(endpoint.host, endpoint.port);
}
