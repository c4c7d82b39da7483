// What the requests about jobs and dead letters have in common. Each names a group and one partition, whose
// leader responds.

import { exceedsMaxStringBytes, MAX_STRING_BYTES } from '@tidemark/codec';
import { failure, isFailure, type AclOperation, type Failure } from '@tidemark/core';
import type { DeadLetterIndex } from '@tidemark/delivery';
import type { PartitionAddress } from '@tidemark/replica';
import { topicPermission } from '../../access/topic-permission.ts';
import type { BrokerContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { chargeResponse } from '../log/fetch.ts';
import { checkPartitionAddress, type WirePartition } from '../partition-validation.ts';
import { checkTopicNotRecreated } from '../share/share-redeliver.ts';

/** Time limit for scanning the log to count jobs. */
export const JOB_COUNT_TIMEOUT_MS = 2_000;
const MAX_COUNT = 1_000;

/**
 * Validates the partition and the group ID, authorizes `operation` on the topic, and checks that the topic
 * was not re-created. Returns the partition's address or the first error.
 */
export function checkJobRequest(
  context: BrokerContext,
  { caller }: ApiCall,
  request: WirePartition & { readonly groupId: string },
  operation: AclOperation,
): PartitionAddress | Failure {
  const address = checkPartitionAddress(request);
  if (isFailure(address)) return address;
  const denied = topicPermission(context, caller, operation)(request);
  if (denied !== undefined) return denied;
  if (request.groupId === '' || exceedsMaxStringBytes(request.groupId)) {
    return failure('INVALID_GROUP_ID', `a group ID has 1 to ${MAX_STRING_BYTES} bytes`);
  }
  return checkTopicNotRecreated(context, address) ?? address;
}

/**
 * Returns the group's index of dead letters in a partition. If the lookup is rejected as invalid, it is
 * repeated with up-to-date metadata, because the client may have learned of the dead-letter topic before this
 * broker.
 */
export async function findDeadLetters(
  { jobs, metadata }: BrokerContext,
  groupId: string,
  address: PartitionAddress,
): Promise<DeadLetterIndex | Failure> {
  const index = jobs.deadLetters.find(groupId, address);
  if (!isFailure(index) || index.error !== 'INVALID_REQUEST') return index;
  const barrier = await metadata.readBarrier(JOB_COUNT_TIMEOUT_MS);
  return isFailure(barrier) ? barrier : jobs.deadLetters.find(groupId, address);
}

export function checkCount(field: string, count: number, min: number): Failure | undefined {
  if (count >= min && count <= MAX_COUNT) return undefined;
  return failure('INVALID_REQUEST', `${field} is ${count}; use ${min} to ${MAX_COUNT}`);
}

/**
 * Charges the records of a response to `consumer_byte_rate`, and to the memory for responses until it is
 * sent.
 */
export async function chargeResponseQuota(
  context: BrokerContext,
  call: ApiCall,
  sizeBytes: number,
): Promise<Failure | undefined> {
  if (sizeBytes === 0) return undefined;
  context.quotas.of(call.caller).use('consumer_byte_rate', sizeBytes);
  return chargeResponse(context, call, sizeBytes);
}
