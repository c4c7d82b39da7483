// LogService.ShareSeek: an operator moves a share group that may have members, or skips some of its records.

import type { Failure } from '@tidemark/core';
import { failureDetail, type ShareSeekRequestOutput, type ShareSeekResponse } from '@tidemark/messages';
import type { ShareSeek } from '@tidemark/queue';
import type { PartitionAddress } from '@tidemark/replica';
import { onGroup } from '../../access/access-rule.ts';
import { topicPermission } from '../../access/topic-permission.ts';
import type { BrokerContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkPartitionCount, handlePartitions } from '../partition-validation.ts';
import { checkSeek, checkSeeksSupported } from '../seek-validation.ts';
import { checkTopicNotRecreated } from './share-redeliver.ts';
import { toSharePartitionResponse } from './share-requests.ts';

export const shareSeek = defineRequest({
  name: 'ShareSeek',
  allow: onGroup('read'),
  async handle(
    context: BrokerContext,
    request: ShareSeekRequestOutput,
    call: ApiCall,
  ): Promise<ShareSeekResponse> {
    const { groupId, keepsLocked } = request;
    checkPartitionCount(context.config, request);
    const unsupported = checkSeeksSupported(context.metadata.image);
    if (unsupported !== undefined) return { error: failureDetail(unsupported) };
    const permission = topicPermission(context, call.caller, 'read');
    const results = await handlePartitions(
      request.partitions,
      (wire, address): (ShareSeek & { readonly address: PartitionAddress }) | Failure => {
        const error = permission(wire) ?? checkTopicNotRecreated(context, address) ?? checkSeek(wire);
        const { offset, skipFrom, deadLetter } = wire;
        return error ?? { address, offset, skipFrom, deadLetter, keepsLocked };
      },
      (seeks) => Promise.all(seeks.map((seek) => context.sharePartitions.seek(groupId, seek.address, seek))),
      (wire, failed) => toSharePartitionResponse(context, wire, failed),
    );
    return { results };
  },
});
