// Removes a topic from a group that no longer reads it.
import type { Admin } from '@tidemark/client';
import { invalidInputError } from '../operation-error.ts';

/** Rejects with GROUP_SUBSCRIBED_TO_TOPIC while a consumer subscribes to the topic, and with NON_EMPTY_GROUP while a share group has members. */
export async function deleteTopicOffsets(admin: Admin, groupId: string, topic: string): Promise<void> {
  const isShare = (await admin.describeGroup(groupId)).type === 'share';
  const offsets = await (isShare ? admin.shareGroupOffsets(groupId) : admin.groupOffsets(groupId));
  const partitions = offsets.filter((each) => each.topic === topic);
  if (partitions.length === 0)
    throw invalidInputError(`group ${groupId} has no offsets of the topic ${topic}`);
  if (isShare) return admin.deleteShareGroupOffsets(groupId, topic);
  for (const { error } of await admin.deleteGroupOffsets(groupId, partitions))
    if (error !== undefined) throw error;
}
