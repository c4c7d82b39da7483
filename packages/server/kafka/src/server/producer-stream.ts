// The Produce requests of a Kafka connection use the same stream as gRPC producers, with its limits and its
// flow control.

import {
  streams,
  type BrokerContext,
  type Caller,
  type MessageStream,
  type StreamHandler,
} from '@tidemark/api';
import type { MemoryAccount } from '@tidemark/async';
import type { ProduceStreamResponseData, ProduceStreamRequestOutput } from '@tidemark/messages';

interface ProducerConnection {
  readonly caller: Caller;
  readonly memory: MemoryAccount;
  readonly isClosed: boolean;
  pause(): void;
  resume(): void;
  fail(thrown: unknown): void;
  destroy(): void;
}

type ItemResponse = (response: ProduceStreamResponseData['response'], taken: () => void) => void;

/** The Produce requests of a connection, as the stream that `api` expects. */
export class ProducerStream implements MessageStream<ProduceStreamRequestOutput, ProduceStreamResponseData> {
  readonly traceParent = undefined;
  readonly memory: MemoryAccount;
  readonly #connection: ProducerConnection;
  readonly #handler: StreamHandler;
  readonly #responded = new Map<number, ItemResponse>();
  #onMessage: (message: ProduceStreamRequestOutput) => unknown = () => undefined;
  #next = 0;

  constructor(context: BrokerContext, connection: ProducerConnection) {
    this.#connection = connection;
    this.memory = connection.memory.open();
    this.#handler = streams.produceStream.open(context, this);
  }

  get caller(): Caller {
    return this.#connection.caller;
  }

  get isClosed(): boolean {
    return this.#connection.isClosed;
  }

  get isBehind(): boolean {
    return false;
  }

  /** Returns a promise if the request waits for memory. Its message must stay charged until that settles. */
  receive(
    request: ProduceStreamRequestOutput['request'],
    onResponse: ItemResponse,
  ): Promise<unknown> | undefined {
    const correlationId = this.#next++;
    if (request?.acks !== 'ACKS_NONE') this.#responded.set(correlationId, onResponse);
    const inUse = this.#onMessage({ correlationId, request, traceparent: '' });
    return inUse instanceof Promise ? inUse : undefined;
  }

  onMessage(listener: (message: ProduceStreamRequestOutput) => unknown): void {
    this.#onMessage = listener;
  }

  onHalfClose(): void {
    // A Kafka connection is never half-closed, so there is no event to listen for.
  }

  pause(): void {
    this.#connection.pause();
  }

  resume(): void {
    this.#connection.resume();
  }

  send({ correlationId, response }: ProduceStreamResponseData, taken: () => void = () => undefined): void {
    const onResponse = this.#responded.get(correlationId);
    this.#responded.delete(correlationId);
    // A message that answers no request only updates the throttle time. The Kafka protocol has no equivalent,
    // so the message is dropped.
    if (onResponse === undefined) taken();
    else onResponse(response, taken);
  }

  sent(message: ProduceStreamResponseData): Promise<void> {
    return new Promise((resolve) => this.send(message, resolve));
  }

  /**
   * Closes the connection after a request with acks=0 was rejected. As in Kafka, this makes the client look
   * up the new leader instead of losing records until its metadata expires.
   */
  onRejected(): void {
    this.#connection.destroy();
  }

  end(): void {
    // The connection stays open for other requests.
  }

  fail(thrown: unknown): void {
    this.#connection.fail(thrown);
  }

  reset(): void {
    this.#connection.destroy();
  }

  drain(): Promise<void> {
    return this.#handler.drain?.() ?? Promise.resolve();
  }

  close(): void {
    this.#handler.close?.();
  }
}
