// ShareAcknowledge: a member of a share group reports the outcome of records that it has received
// (KIP-932).

import { failure, isFailure, MAX_WORKER_DELIVERIES, type Failure } from '@tidemark/core';
import type { KeptRecord } from '@tidemark/delivery';
import {
  failureDetail,
  type ShareAcknowledgementOutput,
  type ShareAcknowledgePartitionOutput,
  type ShareAcknowledgeRequestOutput,
  type ShareAcknowledgeResponseData,
  type ShareAcknowledgeTypeOutput,
} from '@tidemark/messages';
import type { Acknowledgement, AcknowledgeType } from '@tidemark/queue';
import { utf8Bytes } from '@tidemark/record';
import type { PartitionAddress } from '@tidemark/replica';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { entriesAt } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { handlePartitions, checkPartitionCount } from '../partition-validation.ts';
import { jobContentBytes, jobContentOf, transactionOf, workerName } from './job-content.ts';
import { checkMemberIds, checkShareMember, toSharePartitionResponse } from './share-requests.ts';

interface Accepted {
  readonly address: PartitionAddress;
  readonly acknowledgements: readonly Acknowledgement[];
  /**
   * The records whose locks are transferred to this member, which has resumed a worker's stream. Undefined
   * unless the request is a lock transfer.
   */
  readonly kept: readonly KeptRecord[] | undefined;
  readonly inventory: ShareAcknowledgePartitionOutput['inventory'];
}

/** Upper limit for `retry_delay_ms`, as for the delays of a group. */
const MAX_RETRY_DELAY_MS = 7 * 24 * 60 * 60_000;
/** Upper limit for `lock_duration_ms`, equal to the limit for a group's lock duration. */
const MAX_LOCK_MS = 3_600_000;

/** Limits the reason for a rejection, which is kept in memory until the dead letter is stored. */
const MAX_REASON_BYTES = 4_096;

/**
 * A request with job results is rejected if it would have to wait longer than this for its quota, because it
 * would block the client's other acknowledgements.
 */
const MAX_QUOTA_WAIT_MS = 1_000;
const OVER_QUOTA = failure(
  'THROTTLING_QUOTA_EXCEEDED',
  'the worker has exceeded its quota producer_byte_rate',
);

const TYPES: ReadonlyMap<ShareAcknowledgeTypeOutput, AcknowledgeType> = new Map([
  ['SHARE_ACKNOWLEDGE_TYPE_ACCEPT', 'accept'],
  ['SHARE_ACKNOWLEDGE_TYPE_FAIL', 'fail'],
  ['SHARE_ACKNOWLEDGE_TYPE_RELEASE', 'release'],
  ['SHARE_ACKNOWLEDGE_TYPE_REJECT', 'reject'],
  ['SHARE_ACKNOWLEDGE_TYPE_RENEW', 'renew'],
  ['SHARE_ACKNOWLEDGE_TYPE_GAP', 'gap'],
  ['SHARE_ACKNOWLEDGE_TYPE_START', 'start'],
  ['SHARE_ACKNOWLEDGE_TYPE_REPORT', 'report'],
]);

export const shareAcknowledge = defineRequest({
  name: 'ShareAcknowledge',
  cost: entriesAt(1024),
  allow: onGroup('read'),
  isKeepAlive: onlyRenews,
  async handle(
    context: BrokerContext,
    request: ShareAcknowledgeRequestOutput,
    call: ApiCall,
  ): Promise<ShareAcknowledgeResponseData> {
    const { groupId, memberId, partitions, leaving, mayLinger } = request;
    checkPartitionCount(request);
    // Acknowledgements do not require group membership, because record locks outlast it. A job's result must
    // be accepted even if the group has removed the worker or the coordinator is failing over.
    const rejected =
      partitions.length > 0 ? checkMemberIds(request) : await checkShareMember(context, request);
    if (rejected !== undefined) return rejected;
    const transaction = transactionOf(context, call.caller, request);
    if (isFailure(transaction)) return { error: failureDetail(transaction), results: [] };
    const bytes = jobContentBytes(request);
    const refused =
      bytes === 0 ? undefined : await chargeContent(context, call, bytes, transaction !== undefined);
    if (refused !== undefined)
      return { error: failureDetail(refused), results: [], throttleMs: throttleMs(context, call) };
    const sender = { worker: workerName(call.caller), transaction };
    const permission = topicPermission(context, call.caller, 'read');
    const results = await handlePartitions(
      partitions,
      (wire, address): Accepted | Failure => {
        const acknowledgements =
          permission(wire) ??
          checkTransfer(wire) ??
          checkInventory(wire) ??
          acknowledgementsOf(wire.acknowledgements, sender);
        return isFailure(acknowledgements)
          ? acknowledgements
          : { address, acknowledgements, kept: wire.transfer?.records, inventory: wire.inventory };
      },
      (accepted) =>
        Promise.all(
          accepted.map(({ address, acknowledgements, kept, inventory }) => {
            const { sharePartitions } = context;
            if (kept !== undefined) return sharePartitions.transfer(groupId, memberId, address, kept);
            if (inventory === null)
              return sharePartitions.acknowledge(groupId, memberId, address, acknowledgements, mayLinger);
            const leader = sharePartitions.find(groupId, address);
            return isFailure(leader)
              ? Promise.resolve(leader)
              : leader.takeBackUnreceived(memberId, inventory.leaderEpoch, inventory.held);
          }),
        ),
      (wire, outcome) => {
        const response = toSharePartitionResponse(context, wire, outcome);
        return outcome === undefined || isFailure(outcome) ? response : { ...response, ...outcome };
      },
    );
    if (leaving) context.sharePartitions.memberGone(groupId, memberId, 'lost');
    return {
      results,
      lockDurationMs: context.sharePartitions.lockMs(groupId),
      throttleMs: throttleMs(context, call),
    };
  },
});

/**
 * Returns true if the request only renews locks. A lock transfer counts as a renewal, because it keeps the
 * locks of a worker that has resumed.
 */
function onlyRenews(request: ShareAcknowledgeRequestOutput): boolean {
  const isRenewal = ({ types }: ShareAcknowledgementOutput): boolean =>
    types.every((type) => type === 'SHARE_ACKNOWLEDGE_TYPE_RENEW');
  return (
    jobContentBytes(request) === 0 &&
    request.partitions.every(
      ({ acknowledgements, inventory }) => inventory === null && acknowledgements.every(isRenewal),
    )
  );
}

const throttleMs = ({ quotas }: BrokerContext, { caller }: ApiCall): number =>
  quotas.isOff ? 0 : quotas.of(caller).waitMs('producer_byte_rate');

/**
 * Counts results and reports against `producer_byte_rate`, or returns why they have to be sent again later.
 */
async function chargeContent(
  context: BrokerContext,
  call: ApiCall,
  bytes: number,
  isInTransaction: boolean,
): Promise<Failure | undefined> {
  if (context.quotas.isOff) return undefined;
  const quota = context.quotas.of(call.caller);
  if (!isInTransaction || !quota.mayOverdraw()) {
    if (quota.waitMs('producer_byte_rate') > MAX_QUOTA_WAIT_MS) {
      context.metrics.security.throttled('producer_byte_rate');
      return OVER_QUOTA;
    }
    await waitForQuota(context, 'producer_byte_rate', call);
  }
  quota.use('producer_byte_rate', bytes);
  return undefined;
}

function checkTransfer({ transfer, acknowledgements }: ShareAcknowledgePartitionOutput): Failure | undefined {
  if (transfer === null) return undefined;
  const { records } = transfer;
  const isValid =
    records.length <= MAX_WORKER_DELIVERIES && records.every(({ deliveryCount }) => deliveryCount > 0);
  if (isValid && acknowledgements.length === 0) return undefined;
  return failure(
    'INVALID_REQUEST',
    `a transfer has up to ${MAX_WORKER_DELIVERIES} records, each with a delivery count, and no acknowledgements`,
  );
}

function checkInventory({
  inventory,
  transfer,
  acknowledgements,
}: ShareAcknowledgePartitionOutput): Failure | undefined {
  if (inventory === null) return undefined;
  const isValid = inventory.held.every(
    ({ firstOffset, lastOffset }) => 0 <= firstOffset && firstOffset <= lastOffset,
  );
  if (isValid && transfer === null && acknowledgements.length === 0) return undefined;
  return failure(
    'INVALID_REQUEST',
    'an inventory has ranges with 0 <= first_offset <= last_offset, and no transfer or acknowledgements',
  );
}

function acknowledgementsOf(
  wires: readonly ShareAcknowledgementOutput[],
  { worker, transaction }: Pick<Acknowledgement, 'transaction' | 'worker'>,
): readonly Acknowledgement[] | Failure {
  const acknowledgements: Acknowledgement[] = [];
  for (const wire of wires) {
    const {
      firstOffset,
      lastOffset,
      types: names,
      retryDelayMs,
      lockDurationMs,
      deliveryCount,
      reason,
    } = wire;
    const types = names.map((name) => TYPES.get(name)).filter((type) => type !== undefined);
    if (types.length < names.length) {
      return failure('INVALID_REQUEST', `the acknowledgement of record ${firstOffset} has an unknown type`);
    }
    if (retryDelayMs !== undefined && (retryDelayMs < 0 || retryDelayMs > MAX_RETRY_DELAY_MS)) {
      const limits = `a retry delay is 0 to ${MAX_RETRY_DELAY_MS} ms`;
      return failure('INVALID_REQUEST', `retry_delay_ms is ${retryDelayMs}; ${limits}`);
    }
    if (lockDurationMs < 0 || lockDurationMs > MAX_LOCK_MS)
      return failure('INVALID_REQUEST', `lock_duration_ms is ${lockDurationMs}; use 0 to ${MAX_LOCK_MS}`);
    if (reason.length > MAX_REASON_BYTES || utf8Bytes(reason) > MAX_REASON_BYTES) {
      return failure('INVALID_REQUEST', `the reason is longer than ${MAX_REASON_BYTES} bytes`);
    }
    const content = jobContentOf(wire);
    if (isFailure(content)) return content;
    acknowledgements.push({
      firstOffset,
      lastOffset,
      types,
      retryDelayMs,
      lockMs: lockDurationMs || undefined,
      hasSucceeded: wire.hasSucceeded,
      deliveryCount: deliveryCount || undefined,
      recordEpoch: wire.recordEpoch,
      reason: reason || undefined,
      worker,
      transaction,
      result: content?.result,
      stack: content?.stack,
      progress: content?.progress,
      logs: content?.logs,
      successorIds: content?.successorIds,
    });
  }
  return acknowledgements;
}
