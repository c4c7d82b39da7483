// LogService.JobEventStream: queries on the event log of one queue. It needs `read` on that topic, which is
// checked again for every response. Events count against `consumer_byte_rate`.

import { MemoryMeter } from '@tidemark/async';
import { queueNotFound } from '@tidemark/controller';
import { failure, isFailure, jobEventsTopicName, type Failure } from '@tidemark/core';
import { JobEventSession, type JobEventQuery, type JobEventResult } from '@tidemark/delivery';
import {
  failureDetail,
  MalformedRequest,
  type JobEventStreamRequestOutput,
  type JobEventStreamResponse,
} from '@tidemark/messages';
import type { Partition } from '@tidemark/replica';
import { checkReadableTopic } from '../../access/readable-topic.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { HANDLER_BYTES } from '../../cost.ts';
import { DataMemory } from '../../memory/data-memory.ts';
import { defineStream, type MessageStream, type StreamHandler } from '../../message-stream.ts';
import type { BrokerContext } from '../../node-context.ts';
import { ReadQuota } from '../../quotas/read-quota.ts';
import { catchUp } from '../linearizable-reads.ts';
import { jobEventResultMessage, parseJobEventQuery } from './job-event-messages.ts';

type Stream = MessageStream<JobEventStreamRequestOutput, JobEventStreamResponse>;

const MAX_MESSAGE_QUERIES = 1_000;
/** The heap of a query that waits, with the ID of its job. */
const QUERY_BYTES = 1024;
const BARRIER_MS = 2_000;

export const jobEventStream = defineStream({
  name: 'JobEventStream',
  cost: HANDLER_BYTES,
  open: (context: BrokerContext, stream: Stream): StreamHandler => new JobEventStream(context, stream),
});

class JobEventStream implements StreamHandler {
  readonly #context: BrokerContext;
  readonly #stream: Stream;
  #memory: DataMemory | undefined;
  /** The queue that the stream's first message has named. Undefined before that message. */
  #queue: { readonly name: string; readonly topicId: string } | undefined;
  readonly #queries: MemoryMeter;
  #session: JobEventSession | undefined;
  #unregister: (() => void) | undefined;

  constructor(context: BrokerContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    this.#queries = new MemoryMeter(stream.memory);
    stream.onMessage((message) => this.#receive(message));
    stream.onHalfClose(() => stream.end());
  }

  close(): void {
    if (this.#session !== undefined) this.#context.jobs.results.close(this.#session);
    this.#unregister?.();
  }

  /** Returns a promise if the queries of the message have to wait. */
  #receive(message: JobEventStreamRequestOutput): Promise<void> | undefined {
    const count = message.queries.length + message.cancelled.length;
    if (count > MAX_MESSAGE_QUERIES)
      throw new MalformedRequest(`a message has ${count} queries; the limit is ${MAX_MESSAGE_QUERIES}`);
    const queries = message.queries.map(parseJobEventQuery);
    if (this.#queue === undefined) {
      this.#queue = { name: message.queue, topicId: message.topicId };
      this.#run(message.readerId)
        .then((failed) => failed && this.#end(failed))
        .catch((thrown: unknown) => this.#stream.fail(thrown));
    }
    for (const correlationId of message.cancelled) this.#session?.cancel(correlationId);
    if (message.queries.some(({ linearizable }) => linearizable))
      return this.#addAfterBarrier(queries).catch((thrown: unknown) => this.#stream.fail(thrown));
    if (queries.length > 0) this.#add(queries);
    else if (count === 0 && !this.#stream.isBehind) this.#stream.send({});
    return undefined;
  }

  #charge(queryCount: number): Failure | undefined {
    if (this.#queries.set(queryCount * QUERY_BYTES, 0)) return undefined;
    const { error, message } = this.#stream.memory.shortageError(queryCount * QUERY_BYTES);
    return failure(error, message);
  }

  /**
   * After the barrier, this broker knows whether it was replaced, and the session then fails. The stream is
   * paused meanwhile, so that only one message waits and a cancellation cannot overtake its query.
   */
  async #addAfterBarrier(queries: readonly JobEventQuery[]): Promise<void> {
    this.#stream.pause();
    const behind = await catchUp(this.#context, BARRIER_MS);
    if (this.#stream.isClosed) return;
    if (behind === undefined) {
      this.#add(queries);
      this.#stream.resume();
    } else {
      const text = `this broker cannot confirm that it still leads the event log: ${behind.message}`;
      await this.#end(failure('NOT_LEADER_OR_FOLLOWER', text));
    }
  }

  #add(queries: readonly JobEventQuery[]): void {
    const session = this.#session;
    if (session === undefined) return;
    const full =
      this.#context.jobs.results.checkRoom(session, queries.length) ??
      this.#charge(session.size + queries.length);
    if (full === undefined) for (const query of queries) session.add(query);
    // If the client is not reading, reset the stream so that error responses do not pile up in memory.
    else if (this.#stream.isBehind) this.#stream.reset();
    else {
      const error = failureDetail(full);
      this.#stream.send({ results: queries.map(({ correlationId }) => ({ correlationId, error })) });
    }
  }

  /**
   * Opens the session and sends its results until it ends. The session must be opened before the first
   * `await`, because `#receive` adds the first queries right after calling this method.
   */
  async #run(readerId: string): Promise<Failure | undefined> {
    const [context, stream] = [this.#context, this.#stream];
    const partition = this.#checkAccess() ?? this.#findPartition();
    const session = isFailure(partition) ? partition : context.jobs.results.open(partition);
    if (!(session instanceof JobEventSession)) return session;
    const { topicId } = partition as Partition;
    this.#queue = { name: this.#queue!.name, topicId };
    this.#session = session;
    if (readerId !== '') this.#unregister = context.eventReaders.opened(readerId);
    const quota = new ReadQuota(context.quotas.of(stream.caller));
    const beforeRead = () => (quota.waitMs > 0 ? quota.ready(() => stream.isClosed) : undefined);
    for (;;) {
      const results = await session.next(beforeRead);
      if (results === undefined || isFailure(results)) return results;
      const failed = this.#checkAccess() ?? (await this.#send(partition as Partition, results, quota));
      if (failed !== undefined) return failed;
      this.#charge(session.size);
    }
  }

  async #send(
    { topicId, log }: Partition,
    results: JobEventResult[],
    quota: ReadQuota,
  ): Promise<Failure | undefined> {
    const { memoryShares, metrics } = this.#context;
    const memory = (this.#memory ??= new DataMemory(memoryShares, this.#stream, 'fetch'));
    // Build the messages before any `await`: they look up leader epochs in the log, which could be truncated
    // during a wait.
    const messages = results.map((result) => jobEventResultMessage(result, log));
    let bytes = 0;
    for (const { events } of results) for (const { sizeBytes } of events) bytes += sizeBytes;
    if (bytes > 0 && !(await memory.acquire(bytes)))
      return failure('THROTTLING_QUOTA_EXCEEDED', 'the stream has ended while it waited for memory');
    quota.sent(bytes);
    metrics.rpc('JobEventStream').responseBytes += bytes;
    try {
      if (!this.#stream.isClosed) await this.#stream.sent({ topicId, results: messages });
    } finally {
      memory.release(bytes);
    }
    return undefined;
  }

  #checkAccess(): Failure | undefined {
    const topic = jobEventsTopicName(this.#queue!.name);
    // The event log of a missing queue inherits no permissions, so in that case `describe` on the queue's
    // name is checked instead.
    const isKnown = this.#context.metadata.image.queue(this.#queue!.name) !== undefined;
    const permission = topicPermission(this.#context, this.#stream.caller, isKnown ? 'read' : 'describe');
    return (
      permission({ topic: isKnown ? topic : this.#queue!.name, topicId: '' }) ??
      checkReadableTopic(this.#context, { topic, topicId: undefined })
    );
  }

  #findPartition(): Partition | Failure {
    const { name, topicId } = this.#queue!;
    const { metadata, replicas } = this.#context;
    const topic = metadata.image.topicByName(jobEventsTopicName(name));
    if (topic === undefined || metadata.image.queue(name) === undefined) return queueNotFound(name);
    if (topicId !== '' && topicId !== topic.id)
      return failure('RESOURCE_NOT_FOUND', `the queue ${name} was deleted`);
    return replicas.findPartition({
      topic: undefined,
      topicId: topic.id,
      partition: 0 as Partition['index'],
    });
  }

  /**
   * Ends the stream with an error that tells the client whether to retry. If the queue seems to be missing,
   * this broker first updates its metadata, because it may not know a new queue yet. That check also runs for
   * other errors, because a deleted queue's partition fails in the same way as a moved partition.
   */
  async #end(failed: Failure): Promise<void> {
    const stream = this.#stream;
    const isMissing = (): boolean => {
      const found = this.#findPartition();
      return isFailure(found) && found.error === 'RESOURCE_NOT_FOUND';
    };
    let error = failed;
    if (failed.error === 'RESOURCE_NOT_FOUND' || isMissing()) {
      stream.pause();
      const barrier = await this.#context.metadata.readBarrier(BARRIER_MS);
      error =
        !isFailure(barrier) && isMissing()
          ? (this.#checkAccess() ?? (this.#findPartition() as Failure))
          : failure('LEADER_NOT_AVAILABLE', `this broker does not know the queue ${this.#queue!.name} yet`);
    }
    if (stream.isClosed) return;
    stream.send({ error: failureDetail(error) });
    stream.end();
  }
}
