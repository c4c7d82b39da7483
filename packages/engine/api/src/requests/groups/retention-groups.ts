// The topics that keep the unfinished records of a share group (`share.retention.groups`).

import {
  lacksRetentionGroup,
  RETENTION_GROUPS_CONFIG,
  retentionGroupsOf,
  retentionGroupsProblem,
} from '@tidemark/config';
import type { MetadataImage, TopicImage } from '@tidemark/controller';
import { readsOnlyIfBound } from '@tidemark/coordinators';
import { failure, isFailure, type Failure } from '@tidemark/core';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { authorizationErrorMessage, withHint } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import type { NodeContext } from '../../node-context.ts';
import type { ApiCall } from '../../request.ts';
import { submitFollowUp } from '../controller-submit.ts';

const groupsOf = ({ configs }: TopicImage): readonly string[] =>
  retentionGroupsOf(configs.get(RETENTION_GROUPS_CONFIG));

/**
 * Cache, per metadata image, of the map from group ID to the topics that retain records for that group. It
 * avoids scanning all topics for each group in a request.
 */
const indexes = new WeakMap<MetadataImage, ReadonlyMap<string, readonly TopicImage[]>>();

export function retainingTopics(image: MetadataImage, groupId: string): readonly TopicImage[] {
  let index = indexes.get(image);
  if (index === undefined) {
    const topics = new Map<string, TopicImage[]>();
    for (const topic of image.topics()) {
      for (const group of new Set(groupsOf(topic))) {
        if (topics.get(group)?.push(topic) === undefined) topics.set(group, [topic]);
      }
    }
    indexes.set(image, (index = topics));
  }
  return index.get(groupId) ?? [];
}

/**
 * Authorizes a new `value` of a topic's `share.retention.groups`. The topic's records count towards the
 * backlog limit of each listed group, so adding a group requires `read` on that group. A group with the
 * topic's own name is exempt, because it belongs to the same queue.
 */
export function authorizeRetentionGroups(
  { authorizer, metadata }: NodeContext,
  caller: Caller,
  topic: string,
  value: string | undefined,
): Failure | undefined {
  const exempt = [
    topic,
    ...retentionGroupsOf(metadata.image.topicConfigs(topic).get(RETENTION_GROUPS_CONFIG)),
  ];
  const denied = retentionGroupsOf(value).find(
    (groupId) => !exempt.includes(groupId) && !authorizer.allows(caller, 'read', 'group', groupId),
  );
  if (denied === undefined) return undefined;
  const message = `${RETENTION_GROUPS_CONFIG}: ${authorizationErrorMessage(caller, 'read', 'group', denied)}`;
  return failure('GROUP_AUTHORIZATION_FAILED', withHint(message, authorizer, caller));
}

/**
 * Returns true if the group belongs to a queue, and a new binding must therefore add it to the topic's
 * `share.retention.groups`. Returns an error if the caller may not change that list or the list is full,
 * because retention would then delete the queue's unfinished jobs.
 */
export function queueNeedsRetention(
  { authorizer, metadata: { image } }: NodeContext,
  caller: Caller,
  groupId: string,
  topicName: string,
): boolean | Failure {
  const topic = image.topicByName(topicName);
  if (topic === undefined || !readsOnlyIfBound(image, groupId, topic)) return false;
  if (!lacksRetentionGroup(topic.configs.get(RETENTION_GROUPS_CONFIG), groupId)) return false;
  const problem = retentionGroupsProblem([...groupsOf(topic), groupId]);
  if (!authorizer.allows(caller, 'alter-configs', 'topic', topicName)) {
    const denied = authorizationErrorMessage(caller, 'alter-configs', 'topic', topicName);
    const message = `${denied}: the first binding of a queue makes the topic keep unfinished jobs; let a user with that permission add it`;
    return failure('TOPIC_AUTHORIZATION_FAILED', withHint(message, authorizer, caller));
  }
  if (problem === undefined) return true;
  return failure(
    'POLICY_VIOLATION',
    `Topic ${topicName} cannot keep the jobs of another queue: with ${groupId}, its ${RETENTION_GROUPS_CONFIG} ${problem.cause}. Delete unused groups, or use another topic.`,
  );
}

/**
 * Adds the group to the topic's `share.retention.groups`. On success, all brokers have applied the change.
 */
export async function addRetentionGroup(
  context: NodeContext,
  call: ApiCall,
  groupId: string,
  topic: string,
): Promise<Failure | undefined> {
  const resource = { type: 'topic', name: topic } as const;
  const command = {
    type: 'alterConfigs',
    resources: [{ resource, changes: [] }],
    listChanges: [{ resource, name: RETENTION_GROUPS_CONFIG, operation: 'append', value: groupId }],
    validateOnly: false,
  } as const;
  // The binding already exists, so retention could delete unfinished jobs if this step were left out.
  const response = await submitFollowUp(context, call, command);
  const outcome = isFailure(response) ? response : response.resources[0];
  return isFailure(outcome) ? outcome : waitForBrokersToApply(context, call);
}

/**
 * Removes a deleted group from all topics, which would otherwise keep their records until it starts again.
 */
export async function releaseRetention(
  context: NodeContext,
  call: ApiCall,
  groupId: string,
): Promise<Failure | undefined> {
  const name = RETENTION_GROUPS_CONFIG;
  const edits = retainingTopics(context.metadata.image, groupId).map((topic) => ({
    resource: { type: 'topic', name: topic.name } as const,
    // With the last group, the whole setting is removed, because an empty list would mean that an operator
    // has disabled it.
    isLast: groupsOf(topic).every((group) => group === groupId),
  }));
  const command = {
    type: 'alterConfigs',
    resources: edits.map(({ resource, isLast }) => ({ resource, changes: isLast ? [{ name }] : [] })),
    listChanges: edits.flatMap(({ resource, isLast }) =>
      isLast ? [] : [{ resource, name, operation: 'subtract', value: groupId } as const],
    ),
    validateOnly: false,
  } as const;
  const response = await submitFollowUp(context, call, command);
  const failed = isFailure(response) ? response : response.resources.find(isFailure);
  if (!isFailure(failed)) return undefined;
  const message = `the group is deleted, but may still be in ${name} of its topics (${failed.message}): delete it again`;
  return failure('COORDINATOR_NOT_AVAILABLE', message);
}
