// RecordService.ProduceRecordStream: reads the messages of a producer, applies backpressure, and ends the
// stream.
//
// Contract: if a message cannot be accepted, no later one is, and the earlier writes get their results first.

import { TidemarkError } from '@tidemark/core';
import type {
  ProduceRecordStreamRequestOutput,
  ProduceRecordStreamResponse,
  ProducerStartOutput,
  TopicRecordsOutput,
} from '@tidemark/messages';
import { HANDLER_BYTES } from '../../cost.ts';
import { StreamHeap } from '../../memory/stream-heap.ts';
import type { MessageStream, StreamHandler } from '../../message-stream.ts';
import { shuttingDownError } from '../../public/public-calls.ts';
import { definePublicStream } from '../../public/public-stream.ts';
import { StreamedCall } from '../../streamed-call.ts';
import { startProducer } from './producer-start.ts';
import type { RecordsContext } from './record-writers.ts';
import { StreamProducer } from './stream-producer.ts';
import { checkWrite, resolveWritableTopic } from './writable-topic.ts';
import { WriteMemory } from './write-memory.ts';
import { WriteWindow } from './write-window.ts';

type Stream = MessageStream<ProduceRecordStreamRequestOutput, ProduceRecordStreamResponse>;

/** The heap of a producer's session for each of its topics, and for the sequence of each partition. */
const TOPIC_BYTES = 1024;
const PARTITION_BYTES = 64;

export const produceRecordStream = definePublicStream({
  name: 'ProduceRecordStream',
  cost: HANDLER_BYTES,
  borrowsBytes: true,
  open: (context: RecordsContext, stream: Stream): StreamHandler => new ProduceRecordStream(context, stream),
  liveness: (first) => first.start?.liveness,
});

class ProduceRecordStream implements StreamHandler {
  readonly #context: RecordsContext;
  readonly #stream: Stream;
  readonly #call: StreamedCall;
  readonly #window: WriteWindow;
  #state: StreamHeap | undefined;
  #producer: StreamProducer | undefined;
  /** A received write that waits for memory or metadata. The stream is paused in the meantime. */
  #held: { readonly write: TopicRecordsOutput; readonly memory: WriteMemory } | undefined;
  /** The last message waits for metadata or a producer ID. Nothing is read in the meantime. */
  #isPreparing = false;
  #isHalfClosed = false;
  #isWindowFull = false;
  /** The stream ends with this error when the accepted writes have their results. */
  #error: TidemarkError | undefined;
  #onClosed: (() => void) | undefined;

  constructor(context: RecordsContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    this.#call = new StreamedCall(stream, 0);
    this.#window = new WriteWindow(() => [
      context.memory.total,
      ...context.memoryShares.forData(stream.caller, 'write'),
    ]);
    stream.onMessage((message) => {
      this.#attempt(() => this.#receive(message));
      this.#advance();
      // The transport charges a write until its own charge is granted.
      return this.#held?.memory.granted;
    });
    stream.onHalfClose(() => {
      this.#isHalfClosed = true;
      this.#advance();
    });
  }

  close(): void {
    this.#producer?.stop();
    this.#held?.memory.release();
    this.#state?.close();
    this.#call.end();
    this.#onClosed?.();
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onClosed = resolve;
      this.#error ??= shuttingDownError();
      this.#advance();
    });
  }

  #receive({ start, write }: ProduceRecordStreamRequestOutput): void {
    const producer = this.#producer;
    if (producer === undefined) {
      if (start == null) throw new TidemarkError('INVALID_REQUEST', 'the first message must be start');
      this.#prepare(this.#start(start));
      return;
    }
    if (write == null) {
      throw new TidemarkError(
        'INVALID_REQUEST',
        'each message after the first must be a write or a heartbeat',
      );
    }
    checkWrite(write);
    const isKnown = producer.knowsPartition(write);
    const memory = new WriteMemory(this.#context, this.#stream, write.records, 'stream');
    this.#held = { write, memory };
    void memory.granted?.then((isGranted) => {
      if (!isGranted && !this.#stream.isClosed) this.#stopAccepting(memory.shortageError());
      this.#advance();
    });
    if (!isKnown) this.#prepare(resolveWritableTopic(this.#context, this.#call, write));
  }

  async #start(start: ProducerStartOutput): Promise<void> {
    const started = await startProducer(this.#context, this.#call, start);
    if (this.#stream.isClosed) return;
    const { memoryShares, metadata } = this.#context;
    let bytes = 0;
    for (const { id } of started.topics.values())
      bytes += TOPIC_BYTES + PARTITION_BYTES * (metadata.image.topicById(id)?.partitions.length ?? 0);
    this.#state = new StreamHeap(memoryShares, this.#stream, 'write', bytes);
    this.#producer = new StreamProducer(this.#context, this.#call, started, () => this.#advance());
    this.#stream.send({ started: { resumeToken: this.#producer.token() } });
  }

  #prepare(work: Promise<unknown>): void {
    this.#isPreparing = true;
    void work
      .catch((thrown: unknown) => this.#stopAccepting(thrown))
      .then(() => {
        this.#isPreparing = false;
        this.#advance();
      });
  }

  #attempt(accept: () => void): void {
    try {
      if (this.#error === undefined) accept();
    } catch (thrown) {
      this.#stopAccepting(thrown);
    }
  }

  #stopAccepting(thrown: unknown): void {
    if (thrown instanceof TidemarkError) this.#error ??= thrown;
    else this.#stream.fail(thrown);
  }

  #advance(): void {
    const stream = this.#stream;
    const producer = this.#producer;
    if (producer !== undefined && !stream.isClosed) this.#sendResults(producer);
    if (stream.isClosed) return;
    this.#error = producer?.recordError ?? this.#error;
    if (this.#held?.memory.isWaiting === false && !this.#isPreparing) this.#attempt(() => this.#acceptHeld());

    const isBusy = this.#isPreparing || this.#held !== undefined;
    const isIdle = producer?.isIdle ?? true;
    this.#isWindowFull = this.#window.isFull;
    if (isIdle && this.#error !== undefined) stream.fail(this.#error);
    else if (isIdle && this.#isHalfClosed && !isBusy) this.#end();
    else if (isBusy || this.#error !== undefined || this.#isWindowFull) stream.pause();
    else stream.resume();
  }

  #acceptHeld(): void {
    const { write, memory } = this.#held!;
    this.#producer!.add(write, memory);
    this.#held = undefined;
    this.#window.add(memory);
  }

  #sendResults(producer: StreamProducer): void {
    try {
      for (let next = producer.takeResult(); next !== undefined; next = producer.takeResult()) {
        const { result, memory } = next;
        this.#stream.send({ result }, () => {
          this.#window.remove(memory);
          if (this.#isWindowFull) this.#advance();
        });
      }
    } catch (thrown) {
      producer.stop();
      this.#stream.fail(thrown);
    }
  }

  #end(): void {
    const missing = this.#producer?.resendsLeft ?? 0;
    if (missing === 0) {
      this.#stream.end();
      return;
    }
    const text = `${missing} of the writes in start.resend_count were not sent; resume and send all writes without a result`;
    this.#stream.fail(new TidemarkError('INVALID_REQUEST', text));
  }
}
