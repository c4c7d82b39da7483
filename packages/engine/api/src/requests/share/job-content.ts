// What an acknowledgement adds to the event log of a queue: a result, a stack, progress, log lines, and the
// transaction that completes the job.

import { decodeUtf8Strict, failure, jobEventsTopicName, type Failure } from '@tidemark/core';
import type { ShareAcknowledgementOutput, ShareAcknowledgeRequestOutput } from '@tidemark/messages';
import type { Acknowledgement, JobTransaction } from '@tidemark/queue';
import { JOB_LIMITS, utf8Bytes } from '@tidemark/record';
import type { Caller } from '../../access/caller.ts';
import type { BrokerContext } from '../../node-context.ts';
import { producePermission } from '../log/produce-permission.ts';

type JobContent = Pick<Acknowledgement, 'logs' | 'progress' | 'result' | 'stack' | 'successorIds'>;

/**
 * The client ID in a worker's name is truncated to this length, because the name is stored in every event of
 * a job attempt.
 */
const MAX_CLIENT_ID_LENGTH = 100;
/** Overhead that is charged for each log line, because each line is stored as a separate event. */
const EVENT_BYTES = 64;

export const workerName = ({ clientId, host }: Caller): string =>
  clientId === '' ? host : `${clientId.slice(0, MAX_CLIENT_ID_LENGTH)}@${host}`;

function contentBytes({ result, stack, progress, logs, successorIds }: ShareAcknowledgementOutput): number {
  let bytes = result.length + stack.length + progress.length;
  for (const id of successorIds) bytes += id.length;
  for (const line of logs) bytes += EVENT_BYTES + line.length;
  return bytes;
}

export function jobContentBytes({ partitions }: ShareAcknowledgeRequestOutput): number {
  let bytes = 0;
  for (const { acknowledgements } of partitions)
    for (const each of acknowledgements) bytes += contentBytes(each);
  return bytes;
}

/**
 * Validates and returns the job data attached to an acknowledgement. Returns undefined if nothing is
 * attached, or INVALID_REQUEST if the data is invalid.
 */
export function jobContentOf(wire: ShareAcknowledgementOutput): JobContent | Failure | undefined {
  if (contentBytes(wire) === 0) return undefined;
  const { firstOffset, lastOffset, result, stack, progress, logs } = wire;
  const problem =
    (firstOffset === lastOffset
      ? undefined
      : 'a result, stack, progress or log line needs an acknowledgement of a single record') ??
    jsonProblem('result', result, JOB_LIMITS.resultBytes) ??
    jsonProblem('progress', progress, JOB_LIMITS.progressBytes) ??
    sizeProblem('stack', utf8Bytes(stack), JOB_LIMITS.stackBytes) ??
    logs.map((line) => sizeProblem('log line', utf8Bytes(line), JOB_LIMITS.logLineBytes)).find(Boolean);
  if (problem !== undefined) return failure('INVALID_REQUEST', `record ${firstOffset}: ${problem}`);
  return {
    result: result.length === 0 ? undefined : result,
    stack: stack || undefined,
    progress: progress.length === 0 ? undefined : progress,
    logs: logs.length === 0 ? undefined : logs,
    successorIds: wire.successorIds,
  };
}

const sizeProblem = (what: string, bytes: number, maxBytes: number): string | undefined =>
  bytes > maxBytes ? `the ${what} has ${bytes} bytes, above the limit of ${maxBytes}` : undefined;

/**
 * Returns a message if the bytes are too large or are not valid JSON. Readers of the event log rely on this
 * check when they parse results and progress.
 */
function jsonProblem(what: string, bytes: Uint8Array, maxBytes: number): string | undefined {
  if (bytes.length === 0 || bytes.length > maxBytes) return sizeProblem(what, bytes.length, maxBytes);
  try {
    JSON.parse(decodeUtf8Strict(bytes) ?? '');
    return undefined;
  } catch {
    return `the ${what} is not JSON`;
  }
}

/**
 * Validates and returns the transaction in which the request completes a job, or undefined if it has none.
 * Errors: INVALID_REQUEST, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, LEADER_NOT_AVAILABLE.
 */
export function transactionOf(
  context: BrokerContext,
  caller: Caller,
  { groupId, transaction, partitions }: ShareAcknowledgeRequestOutput,
): JobTransaction | Failure | undefined {
  if (transaction === null) return undefined;
  const [only, ...others] = partitions.flatMap(({ acknowledgements }) => acknowledgements);
  if (
    only?.types.join() !== 'SHARE_ACKNOWLEDGE_TYPE_ACCEPT' ||
    only.firstOffset !== only.lastOffset ||
    others.length > 0
  )
    return failure('INVALID_REQUEST', 'a request with a transaction must accept exactly one record');
  // Fail fast if the queue's event log has no leader. Otherwise the request would wait for one, and its open
  // transaction would meanwhile block read_committed consumers of other topics.
  const eventLog = context.metadata.image.topicByName(jobEventsTopicName(groupId));
  if (eventLog?.partitions[0]?.leader === -1)
    return failure('LEADER_NOT_AVAILABLE', `${eventLog.name} has no leader`);
  return checkJobTransaction(context, caller, transaction);
}

/**
 * Checks that the transaction's fields are valid and that the caller may use its transactional ID. Errors:
 * INVALID_REQUEST, TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
 */
export function checkJobTransaction(
  context: BrokerContext,
  caller: Caller,
  transaction: ShareAcknowledgeRequestOutput['transaction'],
): JobTransaction | Failure {
  const { transactionalId = '', producerId = -1, producerEpoch = -1 } = transaction ?? {};
  const isValid =
    producerId >= 0 && producerId < Number.MAX_SAFE_INTEGER && producerEpoch >= 0 && producerEpoch < 2 ** 15;
  if (transactionalId === '' || !isValid)
    return failure(
      'INVALID_REQUEST',
      'a transaction needs the transactional ID, producer ID and epoch of its producer',
    );
  return (
    producePermission(context, caller).transactionalId(transactionalId) ?? {
      transactionalId,
      producerId,
      producerEpoch,
    }
  );
}
