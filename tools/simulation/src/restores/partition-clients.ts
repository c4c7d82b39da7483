// The clients of a site. They call the replica manager of a leader, and never repeat a request.

import { isFailure, type Offset, type TopicName } from '@tidemark/core';
import { BatchBuilder, RecordCursor } from '@tidemark/record';
import { deliverableBatches, type PartitionAddress } from '@tidemark/replica';
import type { ReportViolation } from '../cluster/checkers/violations.ts';
import { simCodecs } from '../ports/sim-codecs.ts';
import type { AcknowledgedRecord } from './partition-history.ts';
import { leaderOf, type SitePartition } from './site.ts';

const TIMEOUT_MS = 400;

const addressOf = ({ topic, index }: SitePartition): PartitionAddress => ({
  topic: topic as TopicName,
  topicId: undefined,
  partition: index,
});

/** Appends one batch. Resolves with its records if they are acknowledged. */
export async function produce(
  partition: SitePartition,
  values: readonly string[],
  timestampMs: number,
): Promise<readonly AcknowledgedRecord[]> {
  const builder = new BatchBuilder({ capacityBytes: 256 });
  for (const value of values) builder.append(timestampMs, null, Buffer.from(value));
  const partitions = [
    { address: addressOf(partition), currentLeaderEpoch: undefined, bytes: builder.build().slice() },
  ];
  const request = { acks: 'all', timeoutMs: TIMEOUT_MS, partitions } as const;
  const receipt = (await leaderOf(partition)?.broker.producePath.produce(request).outcomes)?.[0]?.receipt;
  if (receipt === undefined) return [];
  return values.map((value, at) => ({
    value,
    timestampMs,
    offset: receipt.baseOffset + at,
    isReleased: false,
  }));
}

export async function deleteRecords(partition: SitePartition, before: number): Promise<void> {
  partition.history.release(({ offset }) => offset < before);
  const deletions = [{ address: addressOf(partition), beforeOffset: before as Offset }];
  await leaderOf(partition)?.broker.replicas.deleteRecords(deletions, TIMEOUT_MS);
}

/**
 * Fetches once, and compares the response with the history. Resolves with the next offset, which after an
 * error is `offset`.
 */
export async function fetchAndCheck(
  partition: SitePartition,
  offset: number,
  report: ReportViolation,
): Promise<number> {
  const replicas = leaderOf(partition)?.broker.replicas;
  const maxBytes = 1_000;
  const partitions = [
    { address: addressOf(partition), currentLeaderEpoch: undefined, fetchOffset: offset as Offset, maxBytes },
  ];
  const response = await replicas?.fetch({ maxWaitMs: 100, minBytes: 1, maxBytes, partitions }).response;
  if (response === undefined || isFailure(response)) return offset;
  const outcome = response.outcomes[0]!;
  const received = new Map<number, string>();
  const cursor = new RecordCursor({ codecs: simCodecs });
  for (const { part, from, to } of deliverableBatches(outcome)) {
    cursor.load(part.subarray(from, to), offset);
    while (cursor.next()) received.set(cursor.offset, Buffer.from(cursor.value()!).toString());
  }
  if (outcome.failure !== undefined) return offset;
  for (const expected of partition.history.kept) {
    const value = received.get(expected.offset);
    if (expected.offset < offset || expected.offset >= outcome.nextOffset || value === expected.value)
      continue;
    const what = `a fetch of ${partition.name} from ${offset} to ${outcome.nextOffset} has ${value ?? 'nothing'} at offset ${expected.offset}, instead of ${expected.value}`;
    report(value === undefined ? 'poll-skip' : 'inconsistent-offsets', what);
  }
  return Math.max(offset, outcome.nextOffset);
}
