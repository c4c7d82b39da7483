// The ACLs of an application, derived from what it does. They cover the Node client, plain gRPC and Kafka
// clients.
import type { AclEntry } from '@tidemark/client/admin';
import { groupTransactionPrefix, userTransactionPrefix } from '@tidemark/client/internal';
import {
  deadLetterTopicName,
  jobEventsTopicName,
  type AclOperation,
  type AclResourceType,
} from '@tidemark/core';

export interface Application {
  readonly user: string;
  /** The topics that the application writes to. */
  readonly produce: readonly string[];
  /** The topics that the application reads, in any of the `groups`. */
  readonly consume: readonly string[];
  readonly groups: readonly string[];
  /** The queues to which the application adds jobs. */
  readonly addJobs: readonly string[];
  /** The queues in `addJobs` that also get flows. The broker requires `read` for the children of a flow. */
  readonly addFlows: readonly string[];
  /** The queues whose jobs the application runs. */
  readonly work: readonly string[];
}

export function applicationAcls({
  user,
  produce,
  consume,
  groups,
  addJobs,
  addFlows,
  work,
}: Application): readonly AclEntry[] {
  const allow = (operation: AclOperation, resourceType: AclResourceType, names: readonly string[]) =>
    [...new Set(names)].map((resourceName) => ({
      resourceType,
      resourceName,
      patternType: resourceType === 'transactional-id' ? 'prefixed' : 'literal',
      principal: `User:${user}`,
      host: '*',
      operation,
      permission: 'allow',
    }));
  return [
    ...allow('write', 'topic', [...produce, ...addJobs, ...groups.map(deadLetterTopicName)]),
    // The event log has the results of the jobs, but not their data.
    ...allow('read', 'topic', [...consume, ...work, ...addFlows, ...addJobs.map(jobEventsTopicName)]),
    ...allow('read', 'group', [...groups, ...work]),
    // The code of a worker sets the options of its queue, such as the number of attempts.
    ...allow('alter-configs', 'group', work),
    ...allow('write', 'transactional-id', [
      userTransactionPrefix(user),
      ...groups.map(groupTransactionPrefix),
    ]),
  ];
}
