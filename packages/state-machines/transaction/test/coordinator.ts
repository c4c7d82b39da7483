// Drives a shard like the runtime, with an in-memory log. Records pass through their codec. A transaction
// whose outcome is decided waits in `decided` until the test writes its markers.

import {
  failedReplies,
  failure,
  invariant,
  type EncodedRecord,
  type RequestId,
  type ShardTime,
} from '@tidemark/core';
import {
  decodeTransactionRecord,
  encodeTransactionRecord,
  NEEDS_PRODUCER_ID,
  TransactionShard,
  type ListedTransaction,
  type ProducerIdAndEpoch,
  type Transaction,
  type TransactionalId,
  type TransactionOutput,
  type TransactionRecord,
  type TransactionReply,
  type TransactionRequest,
} from '@tidemark/transaction';

export const id = 'payments' as TransactionalId;
export const EPOCH_MS = 1_700_000_000_000;
export const PREPARED_MAX_AGE_MS = 5_000_000;
/** The first ID that the controller assigns in tests. */
export const FIRST_PRODUCER_ID = 1_000;

type Response = TransactionReply['response'];
type Unnumbered<R> = R extends unknown ? Omit<R, 'requestId' | 'transactionalId'> : never;

export class Coordinator {
  readonly log: EncodedRecord[];
  readonly decided: ListedTransaction[] = [];
  /** Prepared transactions that were aborted because of their age. */
  readonly abandoned: string[] = [];
  shard: TransactionShard;
  nowMs = 0;
  nextDeadlineMs = Infinity;
  /** Difference between the wall clock and `nowMs`. */
  epochMs: number;
  /** Whether the high watermark advances with each write. */
  commitsAtOnce = true;
  #nextProducerId = FIRST_PRODUCER_ID;
  #nextRequestId = 1;
  #held: TransactionOutput[] = [];
  readonly #responses = new Map<number, Response>();

  constructor(log: readonly EncodedRecord[] = [], nowMs = 0, epochMs = EPOCH_MS) {
    this.log = [...log];
    this.epochMs = epochMs;
    this.nowMs = nowMs;
    const settings = {
      maxTimeoutMs: 900_000,
      expirationMs: 10_000_000,
      maxRecordsPerWrite: 100,
      canPrepare: true,
      preparedMaxAgeMs: PREPARED_MAX_AGE_MS,
    };
    this.shard = new TransactionShard(settings, {
      onDecided: (decided) => this.decided.push(decided),
      onAbandoned: ({ transactionalId }) => this.abandoned.push(transactionalId),
    });
    log.forEach((encoded, offset) => this.shard.replay(decoded(encoded), offset));
    this.shard.committed(log.length);
    this.#take(this.shard.activate(this.#time));
  }

  /**
   * Sends a request for `id`, with a new producer ID if the coordinator needs one. Returns undefined while
   * the response is held back.
   */
  send(request: Unnumbered<TransactionRequest>, transactionalId = id): Response | undefined {
    const response = this.#send(request, transactionalId);
    if (response !== NEEDS_PRODUCER_ID) return response;
    const newProducerId = this.#nextProducerId++;
    return this.#send({ ...request, newProducerId } as Unnumbered<TransactionRequest>, transactionalId);
  }

  /** Returns the error, or the ID and epoch in the response. */
  responseText(request: Unnumbered<TransactionRequest>): string | ProducerIdAndEpoch | undefined {
    const response = this.send(request);
    if (response === undefined || !response.ok) return response?.error;
    if (!('producerId' in response)) return 'ok';
    const { producerId, producerEpoch } = response;
    return { producerId, producerEpoch };
  }

  /** Writes the markers of all decided transactions. */
  writeMarkers(): void {
    for (const { transactionalId, transaction } of this.decided.splice(0)) {
      const { producerId, producerEpoch } = transaction;
      this.send({ type: 'markersWritten', producerId, producerEpoch }, transactionalId);
    }
  }

  pass(ms: number): void {
    this.nowMs += ms;
    while (this.nextDeadlineMs <= this.nowMs) this.#take(this.shard.tick(this.#time));
  }

  /** Returns the transactional IDs that a live producer is asked about. */
  checkBacks(prefix = ''): readonly string[] {
    const matches = (transactionalId: string): boolean => transactionalId.startsWith(prefix);
    return this.shard.pollCheckBacks(this.nowMs, 10, matches).map(({ transactionalId }) => transactionalId);
  }

  expire(): void {
    this.#take(this.shard.expire(this.#time));
  }

  commit(): void {
    const held = this.#held;
    this.#held = [];
    this.shard.committed(this.log.length);
    for (const { replies } of held) this.#reply(replies);
  }

  /** Truncates the records that are not committed. */
  fail(): void {
    const held = this.#held;
    this.#held = [];
    this.log.length -= held.reduce((sum, { records }) => sum + records.length, 0);
    this.shard.revertTo(this.log.length);
    const failed = failure('NOT_COORDINATOR');
    for (const { records, replies } of held) {
      this.#reply(failedReplies(replies, failed) as readonly TransactionReply[]);
      this.#take(this.shard.writeFailed(records, failed, this.#time));
    }
  }

  skipProducerIds(count: number): void {
    this.#nextProducerId += count;
  }

  get state(): Transaction {
    const described = this.shard.describe(id);
    invariant(described.ok, 'the transactional ID exists');
    return described.transaction;
  }

  get #time(): ShardTime {
    return { nowMs: this.nowMs, timestampMs: this.epochMs + this.nowMs };
  }

  #send(request: Unnumbered<TransactionRequest>, transactionalId: TransactionalId): Response | undefined {
    const requestId = this.#nextRequestId++ as RequestId;
    this.#take(this.shard.handle({ ...request, transactionalId, requestId }, this.#time));
    return this.#responses.get(requestId);
  }

  #take(output: TransactionOutput): void {
    this.nextDeadlineMs = output.nextDeadlineMs;
    if (output.records.length === 0) {
      this.#reply(output.replies);
      return;
    }
    for (const record of output.records) {
      const encoded = encodeTransactionRecord(record);
      this.shard.replay(decoded(encoded), this.log.push(encoded) - 1);
    }
    this.#held.push(output);
    if (this.commitsAtOnce) this.commit();
  }

  #reply(replies: readonly TransactionReply[]): void {
    for (const { requestId, response } of replies) this.#responses.set(requestId, response);
  }
}

function decoded({ key, value }: EncodedRecord): TransactionRecord {
  const result = decodeTransactionRecord(key, value);
  invariant(result.ok, 'a record of our own cannot be read', { result });
  return result.record;
}
