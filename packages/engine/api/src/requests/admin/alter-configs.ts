// AdminService.AlterConfigs: sets and removes dynamic configs incrementally. Configs that the request does
// not name keep their values.

import {
  MAX_ACTIVE_CONFIG,
  PAUSED_CONFIG,
  RATE_LIMIT_MAX_CONFIG,
  RATE_LIMIT_WINDOW_CONFIG,
  RETENTION_GROUPS_CONFIG,
  ACCESS_MODE_CONFIG,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
} from '@tidemark/config';
import type { ConfigResource } from '@tidemark/controller';
import { failure, type Failure, isFailure } from '@tidemark/core';
import {
  failureDetail,
  type AlterConfigsRequestOutput,
  type AlterConfigsResourceOutput,
  type AlterConfigsResponse,
  type ConfigResourceOutput,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import { onConfigs } from '../../access/access-rule.ts';
import { callerAsOwner } from '../../access/owner-policy.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { longWork } from '../../scheduling.ts';
import { submitDivided } from '../divided-command.ts';
import { authorizeRetentionGroups } from '../groups/retention-groups.ts';
import { checkBacklogLimit, setsBacklogLimit } from './backlog-limit.ts';
import { checkDeadLetterTopic } from './dead-letter-topic.ts';
import { checkUnroutableTopic } from './unroutable-topic.ts';

const OPERATIONS = {
  CONFIG_OPERATION_UNSPECIFIED: 'set',
  CONFIG_OPERATION_APPEND: 'append',
  CONFIG_OPERATION_SUBTRACT: 'subtract',
} as const;

/**
 * Returns true if the changes pause or limit a group's deliveries. The request then waits until all brokers
 * have applied them.
 */
const restrictsDeliveries = ({ changes }: AlterConfigsResourceOutput): boolean =>
  changes.some(({ name, value }) =>
    name === PAUSED_CONFIG
      ? value?.trim().toLowerCase() === 'true'
      : value !== undefined &&
        [MAX_ACTIVE_CONFIG, RATE_LIMIT_MAX_CONFIG, RATE_LIMIT_WINDOW_CONFIG].includes(name),
  );

/**
 * Settings that can make brokers reject requests with errors that clients do not retry. A request that
 * changes one of them waits until all brokers have applied the change.
 */
const ADMISSION_CONFIGS: ReadonlySet<string> = new Set([
  ACCESS_MODE_CONFIG,
  UNROUTABLE_POLICY_CONFIG,
  UNROUTABLE_TOPIC_CONFIG,
]);

const changesAdmission = ({ changes }: AlterConfigsResourceOutput): boolean =>
  changes.some(({ name }) => ADMISSION_CONFIGS.has(name));

const unroutableTopicIn = (
  changes: readonly { readonly name: string; readonly value?: string | undefined }[],
): string | undefined => changes.find(({ name }) => name === UNROUTABLE_TOPIC_CONFIG)?.value;

function checked(resource: ConfigResourceOutput | null): ConfigResource | Failure {
  switch (resource?.type) {
    case 'CONFIG_RESOURCE_TYPE_TOPIC':
      return { type: 'topic', name: resource.name };
    case 'CONFIG_RESOURCE_TYPE_BROKER':
      return { type: 'broker', name: resource.name };
    case 'CONFIG_RESOURCE_TYPE_GROUP':
      return { type: 'group', name: resource.name };
    case 'CONFIG_RESOURCE_TYPE_UNSPECIFIED':
    case undefined:
    default:
      return failure('INVALID_REQUEST', 'the type of a config resource must be TOPIC, BROKER or GROUP');
  }
}

/**
 * Checks the permissions and cross-resource rules of config changes that the controller does not check
 * itself.
 */
function checkChanges(
  context: NodeContext,
  { caller }: ApiCall,
  { type, name }: ConfigResource,
  changes: AlterConfigsResourceOutput['changes'],
): Failure | undefined {
  if (type === 'group')
    return checkDeadLetterTopic(context, caller, name, changes) ?? checkBacklogLimit(context, name, changes);
  return (
    checkUnroutableTopic(context, caller, name, unroutableTopicIn(changes)) ??
    changes
      .filter((change) => type === 'topic' && change.name === RETENTION_GROUPS_CONFIG)
      .map(({ value }) => authorizeRetentionGroups(context, caller, name, value))
      .find(isFailure)
  );
}

export const alterConfigs = defineRequest({
  name: 'AlterConfigs',
  cost: perEntry,
  allow: onConfigs('alter-configs', (item: AlterConfigsResourceOutput) => item.resource),
  async handle(
    context: NodeContext,
    request: AlterConfigsRequestOutput,
    call: ApiCall,
  ): Promise<AlterConfigsResponse> {
    const barrier = request.resources.some(({ changes }) => setsBacklogLimit(changes))
      ? await context.metadata.readBarrier(context.config.get('controller.quorum.request.timeout.ms'))
      : undefined;
    const wanted = await longWork(context, call.caller).map(
      request.resources,
      ({ resource, changes, replace }) => {
        const known = checked(resource);
        if (isFailure(known)) return known;
        const strange = changes.find(({ operation }) => !(operation in OPERATIONS));
        if (strange !== undefined) {
          return failure('INVALID_REQUEST', `operation ${strange.operation} on ${strange.name} is unknown`);
        }
        const error =
          isFailure(barrier) && setsBacklogLimit(changes)
            ? barrier
            : checkChanges(context, call, known, changes);
        if (error !== undefined) return error;
        return {
          resource: known,
          replace,
          changes: changes.flatMap(({ name, value, operation }) =>
            OPERATIONS[operation] === 'set' ? [{ name, value }] : [],
          ),
          listChanges: changes.flatMap(({ name, value = '', operation: wire }) => {
            const operation = OPERATIONS[wire];
            return operation === 'set' ? [] : [{ resource: known, name, operation, value }];
          }),
        };
      },
    );
    const results = await submitDivided(context, call, wanted, {
      key: ({ resource }) => `${resource.type}:${resource.name}`,
      weight: ({ changes, listChanges }) => 1 + changes.length + listChanges.length,
      command: (part) => ({
        type: 'alterConfigs',
        resources: part.map(({ resource, changes }) => ({ resource, changes })),
        validateOnly: request.validateOnly,
        listChanges: part.flatMap((each) => each.listChanges),
        replaced: part.flatMap(({ resource, replace }) => (replace ? [resource] : [])),
        owner: part.some(
          ({ resource, changes }) => resource.type === 'group' || unroutableTopicIn(changes) !== undefined,
        )
          ? callerAsOwner(context, call.caller)
          : undefined,
      }),
      results: ({ resources }) => resources,
    });
    const awaited = request.resources.map(
      (each, at) =>
        !request.validateOnly &&
        !isFailure(results[at]) &&
        (restrictsDeliveries(each) || setsBacklogLimit(each.changes) || changesAdmission(each)),
    );
    const unconfirmed = awaited.includes(true) ? await waitForBrokersToApply(context, call) : undefined;
    return {
      results: request.resources.map(({ resource }, at) => {
        const result = (awaited[at]! ? unconfirmed : undefined) ?? results[at]!;
        return isFailure(result) ? { resource, error: failureDetail(result) } : { resource };
      }),
    };
  },
});
