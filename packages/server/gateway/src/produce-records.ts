// RecordService.ProduceRecords: a client sends records and gets a receipt for each, in the order of its requests.

import { defineStream, type MessageStream, type StreamHandler } from '@tidemark/api';
import { Producer, type Receipt } from '@tidemark/client';
import { TidemarkError, type Timer } from '@tidemark/core';
import {
  errorDetailFromThrown,
  type PlainRecordOutput,
  type ProduceRecordsRequestOutput,
  type ProduceRecordsResponse,
  type RecordReceipt,
} from '@tidemark/messages';
import type { GatewayContext } from './context.ts';
import { connectCaller, shuttingDownError } from './caller-connection.ts';
import { MEMORY_PER_STREAM_BYTES } from './gateway-memory.ts';

type Stream = MessageStream<ProduceRecordsRequestOutput, ProduceRecordsResponse>;

/** The broker stops reading while it has this much. One more request can arrive. */
const MAX_WAITING_BYTES = MEMORY_PER_STREAM_BYTES / 2;
/** The cost of a record and its receipt, in addition to its bytes. */
const RECORD_BYTES = 100;
/** How long a stream that has ended or must end waits for the records that it has received, in ms. */
const REST_TIMEOUT_MS = 3_000;

type Acks = ProduceRecordsRequestOutput['acks'];

const ACKS_CONFIGS = {
  ACKS_UNSPECIFIED: {},
  ACKS_ALL: {},
  // Without idempotence, a retry could be overtaken by the next request.
  ACKS_LEADER: { acks: 1, 'max.in.flight.requests.per.connection': 1 },
  ACKS_NONE: { acks: 0 },
} as const satisfies Record<Acks, object>;

interface Request {
  readonly receipts: RecordReceipt[];
  readonly bytes: number;
  /** Records without a result. */
  missing: number;
}

export const produceRecords = defineStream({
  name: 'ProduceRecords',
  open: (context: GatewayContext, stream: Stream): StreamHandler => new ProducingClient(context, stream),
});

class ProducingClient implements StreamHandler {
  readonly #context: GatewayContext;
  readonly #stream: Stream;
  /** Requests without a response, in order. */
  readonly #requests: Request[] = [];
  #producer: Producer | undefined;
  /** The `acks` of the stream's first request. */
  #acks: Acks | undefined;
  #release: () => void = () => undefined;
  #waitingBytes = 0;
  #isEnding = false;
  /** Called when there are no requests without a response. */
  #onIdle: () => void = () => undefined;

  constructor(context: GatewayContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    stream.onMessage((request) => this.#receive(request));
    stream.onHalfClose(() => void this.#end());
  }

  /** Records that have arrived are still stored, if that is possible soon. */
  close(): void {
    void this.#closeProducer();
  }

  /** The stream ends here, not by the caller. */
  async drain(): Promise<void> {
    this.#stream.pause();
    await this.#end(shuttingDownError(), REST_TIMEOUT_MS);
    await new Promise(() => undefined);
  }

  #receive(request: ProduceRecordsRequestOutput): void {
    if (this.#isEnding) return;
    try {
      const acks = this.#checkAcks(request.acks);
      this.#producer ??= this.#connect(acks);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      void this.#end(thrown);
      return;
    }
    const { topic, partition, records } = request;
    const bytes = records.reduce((sum, record) => sum + sizeOf(record), RECORD_BYTES);
    const waiting: Request = {
      receipts: new Array<RecordReceipt>(records.length),
      bytes,
      missing: records.length,
    };
    this.#requests.push(waiting);
    this.#waitingBytes += bytes;
    if (this.#waitingBytes >= MAX_WAITING_BYTES) this.#stream.pause();
    const { connection } = this.#stream.caller;
    records.forEach((plain, at) => {
      const { key, value, headers, timestampMs, deliverAtMs, delayMs } = plain;
      const contentBytes = sizeOf(plain, 0);
      const record = {
        topic,
        partition,
        key,
        value,
        timestampMs,
        deliverAtMs,
        delayMs,
        headers: headers.map((each) => ({ key: each.key, value: each.value ?? null })),
      };
      this.#producer!.send(record, (error, receipt) => {
        waiting.receipts[at] = receiptOf(error, receipt);
        if (error == null) connection?.addWritten(topic, contentBytes);
        waiting.missing -= 1;
        if (waiting.missing === 0) this.#respond();
      });
    });
    if (records.length === 0) this.#respond();
  }

  /** Returns the `acks` of the stream. Throws the error for the client. */
  #checkAcks(given: Acks): Acks {
    if (!(given in ACKS_CONFIGS)) {
      throw new TidemarkError(
        'INVALID_REQUIRED_ACKS',
        `acks ${given} is not ACKS_NONE, ACKS_LEADER or ACKS_ALL`,
      );
    }
    const isDefault = given === 'ACKS_UNSPECIFIED';
    this.#acks ??= isDefault ? 'ACKS_ALL' : given;
    if (isDefault || given === this.#acks) return this.#acks;
    const text = `acks is ${given}, but this stream began with ${this.#acks}; open another stream for it`;
    throw new TidemarkError('INVALID_REQUIRED_ACKS', text);
  }

  #connect(acks: Acks): Producer {
    const { caller } = this.#stream;
    const { connection, release } = connectCaller(this.#context, caller);
    this.#release = release;
    return new Producer({
      ...connection,
      config: {
        ...ACKS_CONFIGS[acks],
        'client.id': caller.clientId,
        // A request is a batch already.
        'linger.ms': 0,
        // The topic has the limit.
        'max.request.size': 2 ** 30,
        // Responses are in order, so a request for a missing partition, or one that is refused, delays the others.
        'max.block.ms': 10_000,
        'not.enough.replicas.timeout.ms': 5_000,
      },
    });
  }

  /** Sends the responses whose turn has come. */
  #respond(): void {
    while (this.#requests[0]?.missing === 0) {
      const { receipts, bytes } = this.#requests.shift()!;
      if (this.#stream.isClosed) continue;
      this.#stream.send({ receipts }, () => {
        this.#waitingBytes -= bytes;
        if (this.#waitingBytes < MAX_WAITING_BYTES && !this.#isEnding) this.#stream.resume();
      });
    }
    if (this.#requests.length === 0) this.#onIdle();
  }

  /** Ends the stream after the remaining responses. The client gets the error as its last message. */
  async #end(error?: TidemarkError, timeoutMs = Infinity): Promise<void> {
    if (this.#isEnding) return;
    this.#isEnding = true;
    await this.#idle(timeoutMs);
    if (this.#stream.isClosed) return;
    if (error !== undefined) this.#stream.send({ error: errorDetailFromThrown(error) });
    this.#stream.end();
  }

  #idle(timeoutMs: number): Promise<void> {
    if (this.#requests.length === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const timer: Timer = this.#context.clock.setTimer(timeoutMs, resolve);
      this.#onIdle = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  async #closeProducer(): Promise<void> {
    const producer = this.#producer;
    this.#producer = undefined;
    this.#isEnding = true;
    if (producer === undefined) return;
    await producer.close({ timeoutMs: REST_TIMEOUT_MS });
    this.#release();
  }
}

function sizeOf({ key, value, headers }: PlainRecordOutput, overheadBytes = RECORD_BYTES): number {
  let bytes = overheadBytes + (key?.length ?? 0) + (value?.length ?? 0);
  for (const each of headers) bytes += overheadBytes + each.key.length + (each.value?.length ?? 0);
  return bytes;
}

function receiptOf(error: TidemarkError | undefined, receipt: Receipt | undefined): RecordReceipt {
  if (error !== undefined) return { error: errorDetailFromThrown(error), partition: -1, offset: -1 };
  return { partition: receipt!.partition, offset: receipt!.offset };
}
