// LogService.ShareRedeliver: makes records that a share group has finished or archived available to that
// group again. Other groups are not affected.

import { failure, isFailure, type Failure } from '@tidemark/core';
import type { ShareRedeliverRequestOutput, ShareRedeliverResponse } from '@tidemark/messages';
import type { PartitionAddress } from '@tidemark/replica';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { waitForQuota } from '../../quotas/throttle.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkOffset, checkPartitionCount, handlePartitionsInTurns } from '../partition-validation.ts';
import { chargeResendQuota } from './resend-quota.ts';
import { toSharePartitionResponse } from './share-requests.ts';

interface Accepted {
  readonly address: PartitionAddress;
  readonly offsets: readonly number[];
}

/**
 * Maximum number of offsets per partition in a request, because the leader reads each record from the log to
 * check it.
 */
const MAX_OFFSETS = 5_000;

export const shareRedeliver = defineRequest({
  name: 'ShareRedeliver',
  cost: perEntry,
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: ShareRedeliverRequestOutput,
    call: ApiCall,
  ): Promise<ShareRedeliverResponse> {
    checkPartitionCount(request);
    if (!request.endsDelays) await waitForQuota(context, 'producer_byte_rate', call);
    const permission = topicPermission(context, call.caller, 'read');
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address): Accepted | Failure => {
        const error =
          permission(wire) ?? checkTopicNotRecreated(context, address) ?? wrongOffsets(wire.offsets);
        return error ?? { address, offsets: wire.offsets };
      },
      async (accepted) => {
        const action = request.endsDelays ? 'endDelays' : 'redeliver';
        if (action === 'redeliver') await chargeResendQuota(context, call, accepted);
        return Promise.all(
          accepted.map(({ address, offsets }) =>
            context.sharePartitions[action](request.groupId, address, offsets),
          ),
        );
      },
      (wire, failed) => toSharePartitionResponse(context, wire, failed),
    );
    return { results };
  },
});

/**
 * Returns OFFSET_OUT_OF_RANGE if the topic was deleted and re-created with another ID. The error is not
 * UNKNOWN_TOPIC_ID, because the client would retry that until its timeout.
 */
export function checkTopicNotRecreated(
  { metadata }: BrokerContext,
  { topic, topicId }: PartitionAddress,
): Failure | undefined {
  const currentId = topic === undefined ? undefined : metadata.image.topicByName(topic)?.id;
  if (topicId === undefined || currentId === undefined || currentId === topicId) return undefined;
  const message = `the records are in the topic with the ID ${topicId}, but ${topic} has the ID ${currentId}: it was deleted and created again`;
  return failure('OFFSET_OUT_OF_RANGE', message);
}

function wrongOffsets(offsets: readonly number[]): Failure | undefined {
  if (offsets.length > MAX_OFFSETS) {
    return failure('INVALID_REQUEST', `${offsets.length} offsets are above the limit of ${MAX_OFFSETS}`);
  }
  for (const offset of offsets) {
    const checked = checkOffset(offset, 'an offset');
    if (isFailure(checked)) return checked;
  }
  return undefined;
}
