// A leader sends this before it acknowledges a DeleteRecords request that a replica has missed. It can be repeated.
// The leader epoch puts the record before the one that ends the leadership, so a replica that knows of that end also knows of the deletion.

import { failure, type LeaderEpoch, type Offset } from '@tidemark/core';
import { int32, int64, partitionId } from '../field-codecs.ts';
import { commandResult, defineCommand, type CommandOf } from './command.ts';

export const reportMissedDeletion = defineCommand({
  type: 'reportMissedDeletion',
  code: 90,
  fields: { ...partitionId, leaderEpoch: int32<LeaderEpoch>(), beforeOffset: int64<Offset>() },
  response: {},
  handle: ({ topicId, partition, leaderEpoch, beforeOffset }, { image }) => {
    if (image.topicById(topicId)?.partitions.at(partition)?.leaderEpoch !== leaderEpoch) {
      return failure('FENCED_LEADER_EPOCH', `Leader epoch ${leaderEpoch} has ended.`);
    }
    const isKnown = beforeOffset <= image.missedDeletionOffset(topicId, partition);
    return commandResult({}, isKnown ? [] : [{ type: 'missedDeletion', topicId, partition, beforeOffset }]);
  },
});
export type ReportMissedDeletionCommand = CommandOf<typeof reportMissedDeletion>;
