// A buffered transaction across its attempts, and the order in which one attempt stores its records.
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
  /** After its abort, no attempt requests the commit. */
  readonly stop: AbortController;
  /** The topics that have refused a record. Further attempts write to them first, and to the others only if that succeeds. */
  readonly rejections: Map<string, TidemarkError>;
  /** The receipts of the records that the last attempt has stored. */
  readonly receipts: Map<BufferedWrite, Receipt>;
  /** The producer of the running attempt. */
  producer: Producer | undefined;
  /** The running attempt has stored all records, so it may be committed. */
  isEnding: boolean;
  /** This or an earlier attempt has got that far. */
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

/** Resolves when the transaction has all records and offsets, and may be committed. */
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
  // Last, so that a transaction that waits for a full queue does not hold its job.
  if (isJob(consumed)) await producer.writeInTransaction((own) => consumed.acceptIn(own));
  stop.signal.throwIfAborted();
  commit.isEnding = true;
  commit.hasRequestedCommit = true;
}

/** If a plain topic has replaced a queue, its records would be no jobs. The setup then rejects with the reason. */
async function requireQueues({ receipts }: Commit): Promise<void> {
  const checked = new Set<string>();
  for (const [{ onStored, setUp }, { topicId }] of receipts) {
    if (onStored === undefined || checked.has(topicId)) continue;
    checked.add(topicId);
    await onStored(topicId)?.then(setUp);
  }
}
