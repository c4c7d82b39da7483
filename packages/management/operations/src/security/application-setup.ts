// Creates the topics, queues, ACLs and password of an application, which then needs no permission to create
// anything. Contract: it only adds what is missing, so it can be repeated after a failure, or to allow more.
import type { AclEntry, Admin } from '@tidemark/client/admin';
import {
  deadLetterTopicSpec,
  isPlainUserName,
  requireName,
  requireQueueName,
  userTransactionPrefix,
} from '@tidemark/client/internal';
import { deadLetterTopicName, isInternalTopic, jobEventsTopicName } from '@tidemark/core';
import { invalidInputError } from '../operation-error.ts';
import { applicationAcls, type Application } from './application-acls.ts';
import { generatePasswords } from './passwords.ts';

export interface ApplicationPlan {
  readonly newTopics: readonly string[];
  readonly newQueues: readonly string[];
  readonly acls: readonly AclEntry[];
  /** The application's own transactional IDs must begin with this. */
  readonly transactionalIdPrefix: string;
}

/** The reasons of `explainAccess` that a further ACL does not change. */
const OBSTACLES: Readonly<Record<string, readonly [cause: string, suggestion: string]>> = {
  'super-user': ['is in super.users, so ACLs do not limit it', 'choose another name'],
  'outside-namespace': ['belongs to a namespace, where it needs no ACLs', 'choose another name'],
  'locked-user': ['is locked', 'choose another name, or run `tidemark user unlock`'],
  'denied-by-acl': ['is denied by an ACL', 'find that ACL with `tidemark acl list`'],
};

/** Changes nothing. Throws if the application would not work, or would get more than it needs. */
export async function planApplication(admin: Admin, application: Application): Promise<ApplicationPlan> {
  checkNames(application);
  const { user, produce, consume, groups, addJobs, work } = application;
  const acls = applicationAcls(application);
  await Promise.all(acls.map((acl) => checkAclDecides(admin, acl)));
  const queues = new Set((await admin.queues.list()).map(({ name }) => name));
  const topics = new Set(await admin.topics.listNames());
  const newQueues = [...new Set([...addJobs, ...work])].filter((name) => !queues.has(name));
  for (const queue of newQueues) {
    for (const topic of [queue, deadLetterTopicName(queue), jobEventsTopicName(queue)]) {
      if (topics.has(topic)) {
        throw invalidInputError(
          `there is no queue ${queue}, and the topic ${topic} would become part of it`,
          `choose another name, or run \`tidemark queue create ${queue} --adopt\` if you want that`,
        );
      }
      topics.add(topic);
    }
    queues.add(queue);
  }
  const taken = groups.find((group) => queues.has(group));
  if (taken !== undefined) {
    throw invalidInputError(
      `the group ${taken} belongs to the queue with that name`,
      'name another one with --group',
    );
  }
  const needed = new Set([...produce, ...consume, ...groups.map(deadLetterTopicName)]);
  const newTopics = [...needed].filter((name) => !topics.has(name));
  return { newTopics, newQueues, acls, transactionalIdPrefix: userTransactionPrefix(user) };
}

/** This also refuses `*`, which would match everything in an ACL. */
function checkNames({ user, produce, consume, groups, addJobs, work }: Application): void {
  if (!isPlainUserName(user) || user === 'ANONYMOUS') {
    throw invalidInputError(
      `${JSON.stringify(user)} cannot be the name of an application`,
      "use up to 100 letters, digits, '.', '_' and '-'; ANONYMOUS stands for all clients without a login",
    );
  }
  for (const topic of [...produce, ...consume]) {
    requireName('topic', topic);
    if (isInternalTopic(topic))
      throw invalidInputError(`${topic} has the data of all users`, 'use `tidemark acl add` for it');
  }
  for (const group of groups) {
    requireName('group', group, deadLetterTopicName(''));
    const prefix = userTransactionPrefix('');
    if (group.startsWith(prefix) && group !== prefix + user) {
      throw invalidInputError(
        `the group ${group} would get the transactional IDs of the user ${group.slice(prefix.length)}`,
        `name a group that does not begin with ${prefix} with --group`,
      );
    }
  }
  for (const queue of [...addJobs, ...work]) requireQueueName(queue);
}

async function checkAclDecides(
  { security }: Admin,
  { principal, operation, resourceType, resourceName }: AclEntry,
): Promise<void> {
  const { reason } = await security.explainAccess({ principal, operation, resourceType, resourceName });
  const obstacle = OBSTACLES[reason];
  if (obstacle === undefined) return;
  const [cause, suggestion] = obstacle;
  throw invalidInputError(
    `cannot allow ${operation} on the ${resourceType} ${resourceName}: ${principal} ${cause}`,
    suggestion,
  );
}

/** `partitions` applies to new topics and queues. The result has no password if the user already had one. */
export async function setUpApplication(
  admin: Admin,
  { user, groups }: Application,
  plan: ApplicationPlan,
  partitions: number | undefined,
): Promise<{ readonly password: string | undefined; readonly unenforced: boolean }> {
  const deadLetterTopics = groups.map(deadLetterTopicName);
  for (const name of plan.newQueues) await admin.queues.create(name, { partitions });
  for (const name of plan.newTopics) {
    await admin.topics.create(
      deadLetterTopics.includes(name) ? deadLetterTopicSpec(name) : { name, partitions },
    );
  }
  const { unenforced } = await admin.security.createAcls(plan.acls);
  // The password comes last, because it could not be shown again after a later step had failed.
  let password: string | undefined;
  await generatePasswords(admin, [user], (generated) => (password = generated.password));
  return { password, unenforced };
}
