// ReportMissedDeletion: a leader sends this idempotent command before it acknowledges a DeleteRecords request
// that a replica has missed.
//
// The command is accepted only in the current leader epoch, so its metadata record precedes the record that
// ends the leadership. A replica that has seen the leader change has therefore also seen the deletion.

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
