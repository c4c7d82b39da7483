// Implements RecordService.ConsumeRecords: a client joins a group, receives records and acknowledges them.
//
// A client that closes its sending side leaves the group at once. If the stream breaks or ends with a
// retriable error, the member keeps its partitions for `resume_timeout_ms` so that the client can resume. In
// both cases, the broker first commits the acknowledgements that it has received.

import {
  definePublicStream,
  HANDLER_BYTES,
  MAX_DELIVERED_RECORDS,
  recordCountOf,
  requirePermission,
  shuttingDownError,
  type Delivery,
  type MessageStream,
  type StreamHandler,
} from '@tidemark/api';
import { sleep, withTimeout } from '@tidemark/async';
import { TidemarkError } from '@tidemark/core';
import type {
  ConsumeJoinOutput,
  ConsumeRecordsRequestOutput,
  ConsumerPartitionOutput,
} from '@tidemark/messages';
import { pausedBytes } from '../client-memory.ts';
import { invalidRequest } from '../invalid-request.ts';
import { chargeReports, parseReport, type Report } from './attempt-reports.ts';
import { NONE_PAUSED, parseDeliveryIds, parseJoin, parsePaused } from './consumer-join.ts';
import { GroupConsumer, isReplaced } from './group-consumer.ts';
import { ReadingClient, type ReadingContext } from './reading-client.ts';
import { RecordOutbox, type RecordsResponse } from './record-outbox.ts';
import { SubscribedTopics } from './subscribed-topics.ts';

type Stream = MessageStream<ConsumeRecordsRequestOutput, RecordsResponse>;

const FLUSH_TIMEOUT_MS = 5_000;
/**
 * How long to wait after a half-close before leaving the group. A Node.js client half-closes a stream just
 * before cancelling it, and a cancelled consumer must keep its partitions so that it can resume.
 */
const CANCEL_DELAY_MS = 20;

export const consumeRecords = definePublicStream({
  name: 'ConsumeRecords',
  cost: HANDLER_BYTES,
  liveness: (request) => request.join?.liveness,
  open: (context: ReadingContext, stream: Stream): StreamHandler => new ConsumerStream(context, stream),
});

class ConsumerStream implements StreamHandler {
  readonly #context: ReadingContext;
  readonly #stream: Stream;
  readonly #outbox: RecordOutbox;
  #client: ReadingClient | undefined;
  #starting: Promise<void> | undefined;
  #consumer: GroupConsumer | undefined;
  /**
   * Buffer for acknowledgements that arrive before the consumer is created, while the topics of the join are
   * still being checked.
   */
  #acknowledged: Delivery[] = [];
  #reports: Report[] = [];
  #countsAttempts = false;
  #topics: readonly string[] = [];
  #paused = NONE_PAUSED;
  #error: TidemarkError | undefined;
  #ending: Promise<void> | undefined;

  constructor(context: ReadingContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    this.#outbox = new RecordOutbox(context, stream);
    stream.onMessage((request) => this.#receive(request));
    stream.onHalfClose(() => this.#end(true));
  }

  close(): void {
    this.#end(false);
  }

  async drain(): Promise<void> {
    if (this.#ending === undefined) this.#end(false, shuttingDownError());
    await this.#ending;
  }

  #receive({ join, acknowledge, release, pause, attempt }: ConsumeRecordsRequestOutput): void {
    if (this.#ending !== undefined) return;
    try {
      const kindCount = [join, acknowledge, release, pause, attempt].filter(Boolean).length;
      if (kindCount !== 1 || Boolean(join) !== (this.#client === undefined))
        throw invalidRequest(
          'this request is out of place; send `join` first and only once, and one kind in each request',
        );
      if (join) this.#join(join);
      else if (acknowledge)
        this.#acknowledge(parseDeliveryIds('acknowledge.delivery_ids', acknowledge.deliveryIds));
      else if (release)
        this.#consumer?.release(parseDeliveryIds('release.delivery_ids', release.deliveryIds));
      else if (pause) this.#pause('pause.partitions', pause.partitions);
      else if (attempt) this.#report(parseReport(attempt));
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  #join(request: ConsumeJoinOutput): void {
    const { caller } = this.#stream;
    const { knownTopics, ...join } = parseJoin(this.#context.clusterId, request);
    const held = parseDeliveryIds('join.held_delivery_ids', request.heldDeliveryIds);
    this.#acknowledged = parseDeliveryIds('join.processed_delivery_ids', request.processedDeliveryIds);
    const client = (this.#client = new ReadingClient(this.#context, this.#stream, 'consumer', (thrown) =>
      this.#fail(thrown),
    ));
    this.#topics = join.topics;
    this.#countsAttempts = join.countsAttempts;
    this.#pause('join.paused', request.paused);
    const topics = new SubscribedTopics(join.topics, knownTopics, (topic) => client.topicId(topic));
    const start = (): void => {
      // Do not join if the stream ended while its topics were being checked. The client may already have
      // resumed on another broker, and a late join would fence that newer stream.
      if (this.#stream.isClosed || this.#error !== undefined) return;
      // Check the `read` permission up front. Otherwise, the first internal request would fail for lack of
      // `describe`, and the error would tell the user to grant a permission that is not sufficient.
      requirePermission(this.#context, caller, 'read', 'group', join.groupId);
      caller.connection?.addGroup(join.groupId);
      this.#consumer = new GroupConsumer({
        client,
        join,
        topics,
        outbox: this.#outbox,
        onExpelled: (error) => this.#end(true, error),
      });
      this.#consumer.pause(this.#paused);
      this.#consumer.addHeldDeliveries(held.splice(0));
      this.#consumer.acknowledge(this.#acknowledged.splice(0));
      for (const report of this.#reports.splice(0)) this.#consumer.report(report);
    };
    this.#starting = client.supervise(
      client.requireTopics(join.topics, (topic) => topics.isAsKnown(topic)).then(start),
    );
  }

  #pause(field: string, partitions: readonly ConsumerPartitionOutput[]): void {
    const paused = parsePaused(field, partitions, this.#topics);
    if (paused === this.#paused) return;
    this.#client!.memory.resize('paused', pausedBytes(paused));
    this.#paused = paused;
    this.#consumer?.pause(paused);
  }

  #acknowledge(ids: readonly Delivery[]): void {
    if (this.#consumer !== undefined) {
      this.#consumer.acknowledge(ids);
      return;
    }
    this.#acknowledged.push(...ids);
    if (this.#acknowledged.reduce((sum, id) => sum + recordCountOf(id), 0) > MAX_DELIVERED_RECORDS)
      throw invalidRequest(
        `more than ${MAX_DELIVERED_RECORDS} records were acknowledged before \`joined\`; wait for it`,
      );
  }

  #report(report: Report): void {
    if (!this.#countsAttempts)
      throw invalidRequest('this stream counts no attempts; set join.count_attempts before you report one');
    if (this.#consumer === undefined) chargeReports(this.#client!, this.#reports.push(report));
    else this.#consumer.report(report);
  }

  #fail(thrown: unknown): void {
    if (thrown instanceof TidemarkError) this.#end(!thrown.retriable, thrown);
    else this.#stream.fail(thrown);
  }

  #end(leaves: boolean, error?: TidemarkError): void {
    this.#error ??= error;
    this.#ending ??= this.#finish(leaves, error).catch((thrown: unknown) => this.#stream.fail(thrown));
  }

  async #finish(wantsToLeave: boolean, cause: TidemarkError | undefined): Promise<void> {
    const isHalfClose = wantsToLeave && cause === undefined;
    await this.#starting;
    if (cause === undefined || !isReplaced(cause)) await this.#flush(isHalfClose);
    const leaves = isHalfClose ? !this.#stream.isClosed && this.#error?.retriable !== true : wantsToLeave;
    if (leaves && !isHalfClose) await this.#consumer?.giveUp();
    await this.#consumer?.close(leaves);
    this.#client?.close();
    if (this.#error === undefined) this.#stream.end();
    else this.#stream.fail(this.#error);
  }

  #flush(isHalfClose: boolean): Promise<void> {
    const flush = async (): Promise<void> => {
      await this.#consumer?.flush();
      if (!isHalfClose) return;
      await sleep(this.#context.clock, CANCEL_DELAY_MS);
      // `flushEarlier` waits for the join to finish. Skip it if the stream is broken, because a late join
      // would fence the new stream on which the client resumes.
      if (!this.#stream.isClosed) await this.#consumer?.flushEarlier();
      // A stream that breaks right after its half-close may belong to a process that has crashed.
      if (!this.#stream.isClosed) await this.#consumer?.handOver();
    };
    const onTimeout = (): void => {
      const text = `the acknowledgements were not stored within ${FLUSH_TIMEOUT_MS} ms; resume, and send them as processed_delivery_ids`;
      this.#error ??= new TidemarkError('REQUEST_TIMED_OUT', text);
    };
    return withTimeout(this.#context.clock, FLUSH_TIMEOUT_MS, flush, onTimeout);
  }
}
