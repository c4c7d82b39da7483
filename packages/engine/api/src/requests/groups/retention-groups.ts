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
import { submitToController } from '../controller-submit.ts';

const groupsOf = ({ configs }: TopicImage): readonly string[] =>
  retentionGroupsOf(configs.get(RETENTION_GROUPS_CONFIG));

/** The topics that each group retains, cached by image, because one request can name many groups. */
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
 * The records of a topic count towards the backlog limits of the groups in `value`. So only a user who could join a group may add it, except to the
 * topic of its own queue.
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
 * Whether a new binding adds its group to the list of the topic, because the group is a queue. An error if the caller may not do that, or if the list
 * is full: retention would delete the jobs of the queue.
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

/** The change is in force on all brokers when this resolves without an error. */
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
  const response = await submitToController(context, call, command, 0);
  const outcome = isFailure(response) ? response : response.resources[0];
  return isFailure(outcome) ? outcome : waitForBrokersToApply(context, call);
}

/** Removes a deleted group from all topics, which would otherwise keep their records until it starts again. */
export async function releaseRetention(
  context: NodeContext,
  call: ApiCall,
  groupId: string,
): Promise<Failure | undefined> {
  const name = RETENTION_GROUPS_CONFIG;
  const edits = retainingTopics(context.metadata.image, groupId).map((topic) => ({
    resource: { type: 'topic', name: topic.name } as const,
    // An empty list would mean that an operator has switched the setting off.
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
  const response = await submitToController(context, call, command, 0);
  const failed = isFailure(response) ? response : response.resources.find(isFailure);
  if (!isFailure(failed)) return undefined;
  const message = `the group is deleted, but may still be in ${name} of its topics (${failed.message}): delete it again`;
  return failure('COORDINATOR_NOT_AVAILABLE', message);
}
