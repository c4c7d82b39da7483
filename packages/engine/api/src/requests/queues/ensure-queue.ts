// AdminService.EnsureQueue. Every process sends it for each queue that it uses, so a declaration that changes
// nothing does not reach the controller.

import { BACKOFF, retry, Sleeper } from '@tidemark/async';
import { queueOptionChanges } from '@tidemark/config';
import { CLUSTER_RESOURCE, newlyDeclared, topicsToAdopt, type ConfigChange } from '@tidemark/controller';
import {
  deadLetterTopicName,
  failure,
  isFailure,
  jobEventsTopicName,
  queueNameProblem,
  type Failure,
} from '@tidemark/core';
import { failureDetail, type EnsureQueueRequestOutput, type EnsureQueueResponse } from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { checkedByHandler } from '../../access/access-rule.ts';
import { authorizationErrorMessage, withHint } from '../../access/authorization-messages.ts';
import type { Caller } from '../../access/caller.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { checkBacklogLimit } from '../admin/backlog-limit.ts';
import { submitToController, waitForLocalReplicas } from '../controller-submit.ts';
import { checkNoRestoreAwaited } from '../restore/awaited-restore.ts';
import { catchUp } from '../linearizable-reads.ts';
import { authorizeOptions, chargeMutations } from './queue-requests.ts';

const GROUP_CHECK_RETRY = {
  ...BACKOFF.request,
  timeoutMs: 10_000,
  isRetriable: ({ error }: Failure): boolean => error !== 'INVALID_CONFIG',
};

export const ensureQueue = defineRequest({
  name: 'EnsureQueue',
  cost: perEntry,
  allow: checkedByHandler,
  async handle(
    context: NodeContext,
    request: EnsureQueueRequestOutput,
    call: ApiCall,
  ): Promise<EnsureQueueResponse> {
    const response = await declare(context, request, call);
    if (isFailure(response)) return { error: failureDetail(response) };
    return { ...response, topicId: context.metadata.image.topicByName(request.queue)?.id ?? '' };
  },
});

async function declare(
  context: NodeContext,
  request: EnsureQueueRequestOutput,
  call: ApiCall,
): Promise<EnsureQueueResponse | Failure> {
  const { authorizer, metadata } = context;
  const { queue: name, processAgeMs, createOnly } = request;
  const { caller } = call;
  const cannotCreate = authorizeCreation(context, caller, name);
  if (cannotCreate !== undefined && !authorizer.allows(caller, 'describe', 'topic', name))
    return deniedTopic(context, caller, 'describe', name);
  if (!Number.isSafeInteger(processAgeMs) || processAgeMs < 0 || processAgeMs === Number.MAX_SAFE_INTEGER)
    return failure(
      'INVALID_REQUEST',
      `process_age_ms is ${processAgeMs}; use the age of the process, from 0`,
    );
  const behind = metadata.image.queue(name) === undefined ? await catchUp(context) : undefined;
  if (behind !== undefined) return behind;

  const changes = queueOptionChanges(request.options ?? {});
  const queue = metadata.image.queue(name);
  const submit = () => submitDeclaration(context, request, call, changes, cannotCreate === undefined);
  if (queue === undefined) {
    if (cannotCreate === undefined)
      return (
        checkNoRestoreAwaited(context) ??
        (await checkGroup(context, request)) ??
        chargeCreation(context, request, caller) ??
        submit()
      );
    const message = `the queue ${name.slice(0, 249)} does not exist, and ${cannotCreate.message}: let an operator run "tidemark queue create"`;
    return failure(cannotCreate.error, message);
  }
  if (createOnly || newlyDeclared(queue, changes).length === 0) return {};
  const denied = authorizeOptions(context, caller, name);
  if (denied === undefined) return checkBacklogLimit(context, name, changes) ?? submit();
  const differs = changes.some((change) => queue.settings.get(change.name) !== change.value);
  return differs ? { optionsError: failureDetail(denied) } : {};
}

/**
 * Checks that no existing group conflicts with the new queue, retrying long enough to outlast a coordinator
 * failover. An invalid queue name is left for the controller to report.
 */
async function checkGroup(
  context: NodeContext,
  { queue, adopt }: EnsureQueueRequestOutput,
): Promise<Failure | undefined> {
  if (adopt || !isBrokerContext(context) || queueNameProblem(queue) !== undefined) return undefined;
  return retry(new Sleeper(context.clock), GROUP_CHECK_RETRY, () => context.checkQueueGroup(queue));
}

async function submitDeclaration(
  context: NodeContext,
  request: EnsureQueueRequestOutput,
  call: ApiCall,
  changes: readonly ConfigChange[],
  mayCreate: boolean,
): Promise<EnsureQueueResponse | Failure> {
  const { authorizer, metadata } = context;
  const {
    queue: name,
    partitionCount,
    replicationFactor,
    processAgeMs: ageMs,
    createOnly,
    adopt,
    validateOnly,
  } = request;
  const adopted = topicsToAdopt(metadata.image, name).map(({ topic }) => topic.name);
  // Include the job and dead-letter topics even if they do not exist yet, because a Kafka client may create
  // one before the controller handles this command.
  const alterableTopics = [...new Set([name, deadLetterTopicName(name), ...adopted])].filter((topic) =>
    authorizer.allows(call.caller, 'alter-configs', 'topic', topic),
  );
  const fields = { name, partitionCount, replicationFactor, changes, ageMs, createOnly, validateOnly };
  const command = { type: 'declareQueue', ...fields, adopt, mayCreate, alterableTopics } as const;
  const response = await submitToController(context, call, command, 0);
  if (isFailure(response) || validateOnly) return response;
  // If existing topics were adopted, wait for all brokers, because they are still serving these topics with
  // the previous settings.
  const unconfirmed = adopted.length > 0 ? await waitForBrokersToApply(context, call) : undefined;
  const topics = [name, deadLetterTopicName(name), jobEventsTopicName(name)];
  const topicIds = topics.flatMap((topic) => metadata.image.topicByName(topic)?.id ?? []);
  await waitForLocalReplicas(context, topicIds);
  return unconfirmed ?? response;
}

/**
 * Creating a queue requires permission to create its topic and to alter its group's configs, because a share
 * group with that name may already exist and would have its settings changed.
 */
function authorizeCreation(context: NodeContext, caller: Caller, name: string): Failure | undefined {
  const { authorizer } = context;
  const mayCreateTopic =
    authorizer.allows(caller, 'create', 'cluster', CLUSTER_RESOURCE) ||
    authorizer.allows(caller, 'create', 'topic', name);
  return mayCreateTopic
    ? authorizeOptions(context, caller, name)
    : deniedTopic(context, caller, 'create', name);
}

function deniedTopic(
  { authorizer }: NodeContext,
  caller: Caller,
  operation: 'create' | 'describe',
  name: string,
): Failure {
  const message = authorizationErrorMessage(caller, operation, 'topic', name);
  return failure('TOPIC_AUTHORIZATION_FAILED', withHint(message, authorizer, caller));
}

function chargeCreation(
  context: NodeContext,
  { partitionCount, validateOnly }: EnsureQueueRequestOutput,
  caller: Caller,
): Failure | undefined {
  const jobPartitions = Math.max(0, partitionCount) || context.config.get('num.partitions');
  return validateOnly ? undefined : chargeMutations(context, caller, jobPartitions + 2);
}
