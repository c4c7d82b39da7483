// A transaction coordinator in memory with Kafka's rules for epochs (KIP-890): every end of a transaction
// raises the epoch, so a request with the epoch before repeats an earlier one. Partitions join with their
// first batch.
import { nodeCodecs } from '@tidemark/compression';
import { errorTable, type ErrorName } from '@tidemark/core';
import type {
  EndTxnRequestOutput,
  InitProducerIdRequestOutput,
  PollPreparedTransactionsRequestOutput,
  PrepareTxnRequestOutput,
  TxnOffsetCommitRequestOutput,
} from '@tidemark/messages';
import { batchProducerEpoch, batchProducerId, RecordCursor } from '@tidemark/record';

type Outcome = 'abort' | 'commit';

interface Known {
  producerId: number;
  epoch: number;
  isOpen: boolean;
  isPrepared?: boolean;
  /** Undefined if the producer with the epoch before must not learn about it. */
  last: Outcome | undefined;
}

type Fault = ErrorName | 'lose' | { readonly afterwards: ErrorName };

const detail = (name: ErrorName) => ({ name, ...errorTable[name] });

export class FakeTransactions {
  /** `init`, `prepare`, `commit`, `abort` and `offsets`, in order of arrival. */
  readonly requests: string[] = [];
  /**
   * An error to return instead, or `lose` to carry out the request without a response. Commits and aborts are
   * also carried out before the error `afterwards`.
   */
  onRequest: (name: string) => Fault | undefined = () => undefined;
  /** Whether the coordinator can describe transactions. Called for each request. */
  canDescribe: () => boolean = () => true;
  /** Offsets by outcome of their transaction. */
  readonly offsets: { readonly epoch: number; readonly offset: number; readonly generation: number }[] = [];
  readonly #ids = new Map<string, Known>();
  readonly #outcomes = new Map<string, Outcome>();
  #nextProducerId = 5000;

  /** Returns each prepared transaction. Real coordinators return those that are due. */
  poll({ transactionalIdPrefix }: PollPreparedTransactionsRequestOutput) {
    const prepared = [...this.#ids].filter(
      ([id, { isPrepared = false }]) => isPrepared && id.startsWith(transactionalIdPrefix),
    );
    return {
      transactions: prepared.map(([transactionalId, { producerId, epoch }]) => ({
        transactionalId,
        producerId,
        producerEpoch: epoch,
        preparedTimestampMs: 1,
      })),
    };
  }

  describe(transactionalId: string) {
    if (!this.canDescribe()) return { transactionalId, error: detail('COORDINATOR_LOAD_IN_PROGRESS') };
    const known = this.#ids.get(transactionalId);
    if (known === undefined) return { transactionalId, error: detail('TRANSACTIONAL_ID_NOT_FOUND') };
    const { producerId, epoch, isPrepared = false } = known;
    const state = isPrepared ? 'Prepared' : 'CompleteAbort';
    return { transactionalId, state, producerId, producerEpoch: epoch, preparedTimestampMs: 1 };
  }

  prepare({ transactionalId, producerEpoch }: PrepareTxnRequestOutput) {
    const fault = this.#fault('prepare');
    const known = this.#ids.get(transactionalId)!;
    if (producerEpoch !== known.epoch) return { error: detail('INVALID_TXN_STATE') };
    known.isOpen = true;
    known.isPrepared = true;
    return fault === undefined || fault === 'lose' ? { preparedTimestampMs: 1 } : { error: detail(fault) };
  }

  init({ transactionalId, producerId, producerEpoch }: InitProducerIdRequestOutput) {
    const fault = this.#fault('init');
    if (fault !== undefined && fault !== 'lose') return { error: detail(fault) };
    const known = this.#ids.get(transactionalId);
    if (known === undefined) {
      const fresh = { producerId: this.#nextProducerId++, epoch: 0, isOpen: false, last: undefined };
      this.#ids.set(transactionalId, fresh);
      return { producerId: fresh.producerId, producerEpoch: 0 };
    }
    const matches = producerId === known.producerId && producerEpoch === known.epoch;
    const isRepeated = producerId === known.producerId && producerEpoch === known.epoch - 1 && !known.isOpen;
    if (isRepeated) return { producerId, producerEpoch: known.epoch };
    if (producerId !== undefined && !matches) return { error: detail('PRODUCER_FENCED') };
    if (known.isPrepared === true) return { error: detail('INVALID_TXN_STATE') };
    if (known.isOpen) {
      this.#decide(known, 'abort');
      if (producerId === undefined) known.last = undefined;
      return { error: detail('CONCURRENT_TRANSACTIONS') };
    }
    known.epoch += 1;
    return { producerId: known.producerId, producerEpoch: known.epoch };
  }

  /** Undefined: the response is lost. */
  end({ transactionalId, producerId, producerEpoch, commit }: EndTxnRequestOutput) {
    const outcome = commit ? 'commit' : 'abort';
    const fault = this.onRequest(this.#named(outcome));
    if (typeof fault === 'string' && fault !== 'lose') return { error: detail(fault) };
    const known = this.#ids.get(transactionalId);
    if (known?.producerId !== producerId) return { error: detail('INVALID_PRODUCER_ID_MAPPING') };
    const isRepeated = producerEpoch + 1 === known.epoch && !known.isOpen && known.last !== undefined;
    if (producerEpoch !== known.epoch && !isRepeated) return { error: detail('PRODUCER_FENCED') };
    if (isRepeated && known.last !== outcome) return { error: detail('INVALID_TXN_STATE') };
    if (!isRepeated && !known.isOpen && commit) return { error: detail('INVALID_TXN_STATE') };
    if (!isRepeated) this.#decide(known, outcome);
    if (typeof fault === 'object') return { error: detail(fault.afterwards) };
    return fault === 'lose' ? undefined : { producerId, producerEpoch: known.epoch };
  }

  addOffsets({ transactionalId, generationId, producerEpoch, offsets }: TxnOffsetCommitRequestOutput) {
    const fault = this.#fault('offsets');
    if (fault !== undefined && fault !== 'lose') return { error: detail(fault) };
    this.#ids.get(transactionalId)!.isOpen = true;
    for (const { offset } of offsets) {
      this.offsets.push({ epoch: producerEpoch, offset, generation: generationId });
    }
    return { results: offsets.map(({ topic, partition }) => ({ topic, partition })) };
  }

  /** Adds the partition of a batch to the transaction of its producer. */
  join(transactionalId: string, batch: Uint8Array): ErrorName | undefined {
    const known = this.#ids.get(transactionalId);
    if (known?.producerId !== batchProducerId(batch)) return 'INVALID_PRODUCER_ID_MAPPING';
    if (batchProducerEpoch(batch) !== known.epoch) return 'INVALID_PRODUCER_EPOCH';
    known.isOpen = true;
    return undefined;
  }

  /** As after transaction.timeout.ms. */
  timeOut(transactionalId: string): void {
    this.#decide(this.#ids.get(transactionalId)!, 'abort');
  }

  /** Another producer starts with this ID. */
  takeOver(transactionalId: string): void {
    const known = this.#ids.get(transactionalId)!;
    if (known.isOpen) this.#decide(known, 'abort');
    known.epoch += 1;
  }

  /** As after transactional.id.expiration.ms. */
  expire(transactionalId: string): void {
    this.#ids.delete(transactionalId);
  }

  /** The values that consumers with read_committed get. */
  committed({ batches }: { readonly batches: readonly Uint8Array[] }): string[] {
    const cursor = new RecordCursor({ codecs: nodeCodecs() });
    const values: string[] = [];
    for (const batch of batches) {
      if (this.#outcomes.get(`${batchProducerId(batch)} ${batchProducerEpoch(batch)}`) !== 'commit') continue;
      cursor.load(batch);
      while (cursor.next()) values.push(Buffer.from(cursor.value() ?? []).toString());
    }
    return values;
  }

  #fault(name: string): ErrorName | 'lose' | undefined {
    const fault = this.onRequest(this.#named(name));
    return typeof fault === 'object' ? fault.afterwards : fault;
  }

  #named(name: string): string {
    this.requests.push(name);
    return name;
  }

  #decide(known: Known, outcome: Outcome): void {
    this.#outcomes.set(`${known.producerId} ${known.epoch}`, outcome);
    known.epoch += 1;
    known.isOpen = false;
    known.isPrepared = false;
    known.last = outcome;
  }
}
