// RecordService.ProduceRecords: stores the records of one call. Concurrent calls with the same principal,
// host and client ID share batches and a producer ID from a pool. So a call leaves no state behind, and this
// broker's retries create no duplicates.

import type { TopicImage } from '@tidemark/controller';
import { errorName, TidemarkError } from '@tidemark/core';
import {
  errorDetail,
  type AcksOutput,
  type ProduceRecordsRequestOutput,
  type ProduceRecordsResponse,
  type RecordReceipt,
} from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { recordsCost } from '../../cost.ts';
import { timeLeftMs } from '../../public/call-deadline.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { assignPartitions } from './assign-partitions.ts';
import type { PartitionRecords } from './new-records.ts';
import type { PartitionWriter } from './partition-writer.ts';
import { PendingWrite } from './pending-write.ts';
import type { RecordsContext } from './record-writers.ts';
import { checkWrite, findWritableTopic, requestedAcks, resolveWritableTopic } from './writable-topic.ts';
import { WriteMemory } from './write-memory.ts';

/** The limit for a call without a deadline. It equals the default of `delivery.timeout.ms`. */
const MAX_CALL_MS = 120_000;
const UNCONFIRMED = errorDetail(
  'REQUEST_TIMED_OUT',
  'the record was not confirmed in time, but may still be stored',
);

export const produceRecords = defineRequest({
  name: 'ProduceRecords',
  cost: recordsCost,
  allow: checkedByHandler,
  async handle(
    context: RecordsContext,
    request: ProduceRecordsRequestOutput,
    call: ApiCall,
  ): Promise<ProduceRecordsResponse> {
    const acks = requestedAcks(request.acks);
    let topic = findWritableTopic(context, call.caller, request);
    checkWrite(request);
    topic ??= await resolveWritableTopic(context, call, request);
    const groups = await assignPartitions(context, call.caller, request, { topic, allowsIds: true });
    if (call.isClosed) throw new TidemarkError('REQUEST_TIMED_OUT', 'the call has ended');
    const receipts = await store(context, request, call, topic, acks, groups);
    if (receipts.some(({ error }) => error == null)) return { receipts };
    // All records have failed. Report a timeout in preference to other errors, because a timed-out record may
    // have been stored, and any other status tells the client that nothing was.
    const { error } = receipts.find((each) => each.error!.name === 'REQUEST_TIMED_OUT') ?? receipts[0]!;
    throw new TidemarkError(errorName(error!.code!), error!.message);
  },
});

function store(
  context: RecordsContext,
  request: ProduceRecordsRequestOutput,
  call: ApiCall,
  topic: TopicImage,
  acks: AcksOutput,
  groups: readonly PartitionRecords[],
): Promise<RecordReceipt[]> {
  const { clock, recordWriters } = context;
  const { caller, traceParent } = call;
  return new Promise((resolve, reject) => {
    const writers: PartitionWriter[] = [];
    let hasGivenUp = false;
    const enqueue = (): void => {
      for (const group of groups) {
        const writer = recordWriters.shared(context, { caller, acks, topic, partition: group.partition });
        writer.add(write, group);
        writers.push(writer);
      }
    };
    const giveUp = (): void => {
      if (write.isSettled || (hasGivenUp && writers.length === 0)) return;
      hasGivenUp = true;
      timer.cancel();
      if (writers.length === 0) {
        reject(memory.shortageError());
        memory.release();
        return;
      }
      for (const writer of writers) writer.withdraw(write);
      resolve(receiptsSoFar(write, groups));
    };
    const memory = new WriteMemory(context, call, request.records, 'call');
    const timeoutMs = timeLeftMs(clock, call, MAX_CALL_MS);
    const timer = clock.setTimer(timeoutMs, giveUp);
    const write = new PendingWrite({
      recordCount: request.records.length,
      isResent: false,
      deadlineMs: call.deadlineMs === undefined ? undefined : clock.monotonicMs() + timeoutMs,
      traceParent,
      connection: caller.connection,
      memory,
      onSettled: () => {
        timer.cancel();
        const refusal = write.quotaRefusal();
        if (refusal !== undefined && write.receipts.every(isThrottled)) reject(refusal);
        else resolve(write.receipts);
      },
    });
    if (memory.granted === undefined) enqueue();
    else memory.granted.then((isGranted) => (isGranted && !hasGivenUp ? enqueue() : giveUp())).catch(reject);
    call.onEnd(giveUp);
  });
}

const isThrottled = ({ error }: RecordReceipt): boolean => error?.name === 'THROTTLING_QUOTA_EXCEEDED';

function receiptsSoFar(write: PendingWrite, groups: readonly PartitionRecords[]): RecordReceipt[] {
  const receipts = [...write.receipts];
  for (const { partition, indexes } of groups) {
    for (const index of indexes) receipts[index] ??= { error: UNCONFIRMED, partition, offset: -1 };
  }
  return receipts;
}
