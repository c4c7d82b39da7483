// Removes a topic from a group that no longer reads it.
import type { Admin } from '@tidemark/client/admin';
import { invalidInputError } from '../operation-error.ts';

/**
 * Rejects with GROUP_SUBSCRIBED_TO_TOPIC while a consumer subscribes to the topic, and with NON_EMPTY_GROUP
 * while a share group has members.
 */
export async function deleteTopicOffsets(admin: Admin, groupId: string, topic: string): Promise<void> {
  const isShare = (await admin.groups.describe(groupId)).type === 'share';
  const offsets = await (isShare
    ? admin.groups.listShareOffsets(groupId)
    : admin.groups.listOffsets(groupId));
  const partitions = offsets.filter((each) => each.topic === topic);
  if (partitions.length === 0)
    throw invalidInputError(`group ${groupId} has no offsets of the topic ${topic}`);
  if (isShare) return admin.groups.deleteShareOffsets(groupId, topic);
  for (const { error } of await admin.groups.deleteOffsets(groupId, partitions))
    if (error !== undefined) throw error;
}
