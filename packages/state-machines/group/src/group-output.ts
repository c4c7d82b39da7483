// The request, record and reply types of `GroupShard`, and the context that its handlers receive.

import type { ShardOutput, ShardTime } from '@tidemark/core';
import type { GroupRecord } from './group-record.ts';
import type { GroupReply, GroupRequest } from './group-request.ts';
import type { GroupSettings } from './group-settings.ts';

export interface GroupShardTypes {
  readonly request: GroupRequest;
  readonly record: GroupRecord;
  readonly reply: GroupReply;
}

export type GroupOutput = ShardOutput<GroupShardTypes>;

/** Collects the output of the rules and provides their time and limits. */
export interface GroupContext {
  readonly time: ShardTime;
  readonly settings: GroupSettings;
  readonly records: GroupRecord[];
  readonly replies: GroupReply[];
}
