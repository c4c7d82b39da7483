// A topic rejects records only for the groups in its `share.retention.groups`. A limit that would have no effect for that reason is an error.

import {
  BACKLOG_MAX_BYTES_CONFIG,
  BACKLOG_MAX_RECORDS_CONFIG,
  BACKLOG_OVERFLOW_CONFIG,
  RETENTION_GROUPS_CONFIG,
} from '@tidemark/config';
import type { MetadataImage } from '@tidemark/controller';
import { failure, type Failure } from '@tidemark/core';
import { retainingTopics } from '../groups/retention-groups.ts';

type Changes = readonly { readonly name: string; readonly value?: string | undefined }[];

export const setsBacklogLimit = (changes: Changes): boolean =>
  changes.some(
    ({ name, value }) =>
      (name === BACKLOG_MAX_RECORDS_CONFIG || name === BACKLOG_MAX_BYTES_CONFIG) &&
      value !== undefined &&
      Number(value) !== -1,
  );

/** Checks the changes of a group's configs. `image` must be current, because a queue creates its topic just before. */
export function checkBacklogLimit(
  image: MetadataImage,
  groupId: string,
  changes: Changes,
): Failure | undefined {
  if (!setsBacklogLimit(changes) || !image.allows('backlogLimits')) return undefined;
  const change = changes.find(({ name }) => name === BACKLOG_OVERFLOW_CONFIG);
  const overflow =
    change === undefined ? image.groupConfigs(groupId).get(BACKLOG_OVERFLOW_CONFIG) : change.value;
  if (retainingTopics(image, groupId).length > 0) return undefined;
  const isRejecting = (overflow?.trim().toLowerCase() ?? 'reject') === 'reject';
  if (!isRejecting && image.boundTopics(groupId).length > 0) return undefined;
  const group = groupId.slice(0, 249);
  const remedy = `${isRejecting ? 'First' : 'Bind the group first, or'} add it to that list for each of its topics: tidemark topic alter TOPIC --set ${RETENTION_GROUPS_CONFIG}=${group}`;
  return failure(
    'INVALID_CONFIG',
    `A backlog limit would have no effect, because no topic has group ${group} in ${RETENTION_GROUPS_CONFIG}. ${remedy}`,
  );
}
