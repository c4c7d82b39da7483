// Holds the state of a buffered transaction across its commit attempts, and defines the order in which one
// attempt sends the records.
import type { TidemarkError } from '@tidemark/core';
import type { OffsetToCommit } from '../group/offset-commits.ts';
import type { TransactionalProducer } from '../producer/producer-identity.ts';
import type { Producer } from '../producer/producer.ts';
import type { Receipt } from '../producer/receipt.ts';
import type { Bytes } from '../serializers.ts';
import type { OffsetSource } from '../transaction/group-metadata.ts';
import type { Transaction } from '../transaction/transaction.ts';
import { limitReached } from './commit-errors.ts';
import type { BufferedFlow, BufferedWrite, StoreWrites } from './transaction-buffer.ts';
import type { TransactionTimeouts } from './transaction-timeouts.ts';

export interface ConsumedOffsets {
  readonly consumer: OffsetSource;
  readonly offsets: readonly OffsetToCommit[];
}

/** The job that a transaction completes. */
export interface ConsumedJob {
  readonly queue: string;
  readonly acceptIn: (producer: TransactionalProducer) => Promise<void>;
}

/** A transaction with the state of its attempts. */
export interface Commit {
  readonly writes: readonly BufferedWrite[];
  readonly consumed: ConsumedOffsets | ConsumedJob | undefined;
  readonly timeouts: TransactionTimeouts;
  /** Cancels the transaction. Once this controller is aborted, no attempt sends a commit request. */
  readonly stop: AbortController;
  /**
   * Map from topic to the limit error with which it rejected a record. Later attempts write to these topics
   * first, and to the other topics only if that succeeds.
   */
  readonly rejections: Map<string, TidemarkError>;
  /** The receipts of the records that the last attempt has stored. */
  readonly receipts: Map<BufferedWrite, Receipt>;
  /** The producer of the running attempt. */
  producer: Producer | undefined;
  /**
   * True once the current attempt has stored all records. From then on, the commit may already have happened.
   */
  isEnding: boolean;
  /** True if any attempt, including an earlier one, got as far as requesting the commit. */
  hasRequestedCommit: boolean;
}

export const newCommit = (
  writes: Commit['writes'],
  consumed: Commit['consumed'],
  timeouts: TransactionTimeouts,
  stop = new AbortController(),
): Commit => ({
  writes,
  consumed,
  timeouts,
  stop,
  rejections: new Map(),
  receipts: new Map(),
  producer: undefined,
  isEnding: false,
  hasRequestedCommit: false,
});

export const isJob = (consumed: Commit['consumed']): consumed is ConsumedJob =>
  consumed !== undefined && 'acceptIn' in consumed;

const hasOffsets = (consumed: Commit['consumed']): consumed is ConsumedOffsets =>
  consumed !== undefined && 'offsets' in consumed;

export const isInFlow = ({ flow }: BufferedWrite): boolean => flow !== undefined;

const flowsIn = (writes: readonly BufferedWrite[]): BufferedFlow[] => [
  ...new Set(writes.flatMap(({ flow }) => flow ?? [])),
];

export const setUpAll = (writes: readonly BufferedWrite[]): Promise<unknown> =>
  Promise.all([...new Set(writes.map(({ setUp }) => setUp))].map((setUp) => setUp()));

export const writtenTopics = (writes: readonly BufferedWrite[]): string[] =>
  [...new Set(writes.map(({ record }) => record.topic))].sort();

/** Sends all records and offsets of one attempt. Resolves when the transaction is ready to commit. */
export async function storeAll(
  commit: Commit,
  producer: Producer,
  transaction: Transaction<Bytes, Bytes>,
): Promise<void> {
  const { writes, consumed, rejections, stop } = commit;
  commit.receipts.clear();
  const store: StoreWrites = (some, headersOf) => {
    const receipts = some.map((write, at) => {
      const { record } = write;
      const receipt = transaction.send(
        headersOf === undefined ? record : { ...record, headers: [...record.headers, ...headersOf(at)] },
      );
      const kept = receipt.then((stored) => (commit.receipts.set(write, stored), stored));
      return kept.catch((error: unknown) => {
        const rejection = limitReached(error);
        if (rejection !== undefined) rejections.set(record.topic, rejection);
        throw error;
      });
    });
    void producer.flush();
    return Promise.all(receipts);
  };
  const flows = flowsIn(writes);
  const plain = flows.length === 0 ? writes : writes.filter((write) => !isInFlow(write));
  const refusedTopics = new Set(rejections.keys());
  const wasRefused = ({ record }: BufferedWrite): boolean => refusedTopics.has(record.topic);
  const refusedFlows = new Set(flowsIn(writes.filter(wasRefused)));
  stop.signal.throwIfAborted();
  if (refusedTopics.size > 0)
    await Promise.all([
      store(plain.filter(wasRefused)),
      ...[...refusedFlows].map((flow) => flow.storeJobs(store)),
    ]);
  await Promise.all([
    store(plain.filter((write) => !wasRefused(write))),
    ...flows.filter((flow) => !refusedFlows.has(flow)).map((flow) => flow.storeJobs(store)),
    hasOffsets(consumed) ? transaction.sendOffsets(consumed.consumer, consumed.offsets) : undefined,
  ]);
  await requireQueues(commit);
  const sourceQueue = isJob(consumed) ? consumed.queue : undefined;
  if (flows.length > 0)
    await Promise.all(
      flows.map((flow) => producer.writeInTransaction((own) => flow.addParents(own, sourceQueue))),
    );
  stop.signal.throwIfAborted();
  // Accept the job last. Accepting ties its lock to the transaction, which should not happen while a full
  // queue can still hold up the other writes.
  if (isJob(consumed)) await producer.writeInTransaction((own) => consumed.acceptIn(own));
  stop.signal.throwIfAborted();
  commit.isEnding = true;
  commit.hasRequestedCommit = true;
}

/**
 * Checks that the jobs went to topics that are still queues. If a queue was deleted and a plain topic took
 * its name, no worker would run the jobs, so `setUp` rejects with that reason.
 */
async function requireQueues({ receipts }: Commit): Promise<void> {
  const checked = new Set<string>();
  for (const [{ onStored, setUp }, { topicId }] of receipts) {
    if (onStored === undefined || checked.has(topicId)) continue;
    checked.add(topicId);
    await onStored(topicId)?.then(setUp);
  }
}
