// LogService.ShareSeek: an operator moves a share group that may have members, or skips some of its records.

import { errorTable, failure, type Failure } from '@tidemark/core';
import type { ShareSeekRequestOutput, ShareSeekResponse } from '@tidemark/messages';
import type { ShareSeek } from '@tidemark/queue';
import type { PartitionAddress } from '@tidemark/replica';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import { perEntry } from '../../cost.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { checkPartitionCount, handlePartitionsInTurns } from '../partition-validation.ts';
import { checkSeek } from '../seek-validation.ts';
import { checkTopicNotRecreated } from './share-redeliver.ts';
import { toSharePartitionResponse } from './share-requests.ts';

export const shareSeek = defineRequest({
  name: 'ShareSeek',
  cost: perEntry,
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: ShareSeekRequestOutput,
    call: ApiCall,
  ): Promise<ShareSeekResponse> {
    const { groupId, keepsLocked, keepsPostponed } = request;
    checkPartitionCount(request);
    const permission = topicPermission(context, call.caller, 'read');
    const results = await handlePartitionsInTurns(
      longWork(context, call.caller),
      request.partitions,
      (wire, address): (ShareSeek & { readonly address: PartitionAddress }) | Failure => {
        const error = permission(wire) ?? checkTopicNotRecreated(context, address) ?? checkSeek(wire);
        const { offset, skipFrom, deadLetter } = wire;
        return error ?? { address, offset, skipFrom, deadLetter, keepsLocked, keepsPostponed };
      },
      (seeks) => Promise.all(seeks.map((seek) => move(context, groupId, seek))),
      (wire, failed) => toSharePartitionResponse(context, wire, failed),
    );
    return { results };
  },
});

/**
 * Moves the group in one partition. A queue can have jobs before any worker has subscribed, and then has no
 * state to move. In that case, this function subscribes the group and returns a retriable error, so that the
 * client's retry finds the new state.
 */
async function move(
  { metadata, sharePartitions, subscribeShareGroup }: BrokerContext,
  groupId: string,
  seek: ShareSeek & { readonly address: PartitionAddress },
): Promise<Failure | undefined> {
  const failed = await sharePartitions.seek(groupId, seek.address, seek);
  const { image } = metadata;
  if (failed?.error !== 'RESOURCE_NOT_FOUND' || image.queue(groupId) === undefined) return failed;
  const { topic: name, topicId } = seek.address;
  const topic = [image.topicByName(groupId)!, ...image.boundTopics(groupId)].find(
    (each) => each.id === topicId || each.name === name,
  );
  if (topic === undefined) return failed;
  const rejected = await subscribeShareGroup({ groupId, topicId: topic.id });
  if (rejected !== undefined && !errorTable[rejected.error].retriable) return rejected;
  return failure('LEADER_NOT_AVAILABLE', `the state of the queue ${groupId} is being created`);
}
