// The Produce requests of a Kafka connection use the same stream as gRPC producers, with its limits and its flow control.

import {
  streams,
  type BrokerContext,
  type Caller,
  type MessageStream,
  type StreamHandler,
} from '@tidemark/api';
import type { ProduceStreamAnswer, ProduceStreamRequestOutput } from '@tidemark/messages';

interface ProducerConnection {
  readonly caller: Caller;
  readonly isOver: boolean;
  pause(): void;
  resume(): void;
  fail(thrown: unknown): void;
  destroy(): void;
}

type Answered = (answer: ProduceStreamAnswer['response'], taken: () => void) => void;

/** The Produce requests of a connection, as the stream that `api` expects. */
export class ProducerStream implements MessageStream<ProduceStreamRequestOutput, ProduceStreamAnswer> {
  readonly traceParent = undefined;
  readonly #connection: ProducerConnection;
  readonly #handler: StreamHandler;
  readonly #answered = new Map<number, Answered>();
  #onMessage: (message: ProduceStreamRequestOutput) => void = () => undefined;
  #next = 0;

  constructor(context: BrokerContext, connection: ProducerConnection) {
    this.#connection = connection;
    this.#handler = streams.produceStream.open(context, this);
  }

  get caller(): Caller {
    return this.#connection.caller;
  }

  get isOver(): boolean {
    return this.#connection.isOver;
  }

  get isBehind(): boolean {
    return false;
  }

  receive(request: ProduceStreamRequestOutput['request'], answered: Answered): void {
    const correlationId = this.#next++;
    if (request?.acks !== 'ACKS_NONE') this.#answered.set(correlationId, answered);
    this.#onMessage({ correlationId, request, traceparent: '' });
  }

  onMessage(listener: (message: ProduceStreamRequestOutput) => void): void {
    this.#onMessage = listener;
  }

  onHalfClose(): void {
    // A connection is closed in both directions.
  }

  pause(): void {
    this.#connection.pause();
  }

  resume(): void {
    this.#connection.resume();
  }

  send({ correlationId, response }: ProduceStreamAnswer, taken: () => void = () => undefined): void {
    const answered = this.#answered.get(correlationId);
    this.#answered.delete(correlationId);
    // A message that answers no request updates the throttle time. The Kafka protocol has none.
    if (answered === undefined) taken();
    else answered(response, taken);
  }

  sent(message: ProduceStreamAnswer): Promise<void> {
    return new Promise((resolve) => this.send(message, resolve));
  }

  /** As in Kafka, the client then asks for the new leader instead of losing records until its metadata expires. */
  refused(): void {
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
