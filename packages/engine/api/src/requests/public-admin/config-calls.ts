// The public calls for the settings of topics and groups. Those of brokers are left to the command line.

import { groupConfigOf, topicConfigOf } from '@tidemark/config';
import { TidemarkError } from '@tidemark/core';
import type {
  AlterConfigRequestOutput,
  AlterConfigResponse,
  ConfigResourceOutput,
  DescribeConfigRequestOutput,
  DescribeConfigResponse,
} from '@tidemark/messages';
import { waitForBrokersToApply } from '@tidemark/quorum';
import type { NodeContext } from '../../node-context.ts';
import { defineAdminCall, orThrow, requireName, throwIfFailed } from '../../public/admin-call.ts';
import { runRequest } from '../../run-request.ts';
import { alterConfigs } from '../admin/alter-configs.ts';
import { describeConfigs } from '../admin/describe-configs.ts';

export const describeConfig = defineAdminCall(
  'DescribeConfig',
  async (
    context: NodeContext,
    request: DescribeConfigRequestOutput,
    call,
  ): Promise<DescribeConfigResponse> => {
    const resources = [requestedResource(request)];
    const query = { resources, keys: request.names, allowStale: false, includeSynonyms: false };
    const { results } = await runRequest(context, describeConfigs, query, call);
    const configs = orThrow(results![0]!).entries!.map(({ name, value, source }) => {
      const overridden = source === 'CONFIG_SOURCE_DYNAMIC_TOPIC' || source === 'CONFIG_SOURCE_DYNAMIC_GROUP';
      return [name!, { value: value!, overridden }] as const;
    });
    return { configs: Object.fromEntries(configs) };
  },
);

export const alterConfig = defineAdminCall(
  'AlterConfig',
  async (context: NodeContext, request: AlterConfigRequestOutput, call): Promise<AlterConfigResponse> => {
    checkRemovals(context, request);
    const operation = 'CONFIG_OPERATION_UNSPECIFIED' as const;
    const changes = [
      ...Object.entries(request.configs).map(([name, value]) => ({ name, value, operation })),
      ...request.removeConfigs.map((name) => ({ name, operation })),
    ];
    const resources = [{ resource: requestedResource(request), changes, replace: false }];
    const { results } = await runRequest(context, alterConfigs, { resources, validateOnly: false }, call);
    orThrow(results![0]!);
    throwIfFailed(await waitForBrokersToApply(context, call));
    return {};
  },
);

function requestedResource({
  topic,
  group,
}: {
  readonly topic?: string;
  readonly group?: string;
}): ConfigResourceOutput {
  if (topic !== undefined && group !== undefined)
    throw new TidemarkError('INVALID_REQUEST', 'the request has a topic and a group; set only one');
  const name = topic ?? group ?? '';
  requireName('topic or group', name);
  return { type: topic === undefined ? 'CONFIG_RESOURCE_TYPE_GROUP' : 'CONFIG_RESOURCE_TYPE_TOPIC', name };
}

/**
 * Throws INVALID_CONFIG if the request removes an unknown setting. The internal AlterConfigs request ignores
 * unknown names, as Kafka does, which would hide a typo.
 */
function checkRemovals({ config }: NodeContext, { topic, removeConfigs }: AlterConfigRequestOutput): void {
  const defaults = (topic === undefined ? groupConfigOf : topicConfigOf)(config, new Map());
  const known = new Set<string>(defaults.entries().map(({ name }) => name));
  const unknown = removeConfigs.find((name) => !known.has(name));
  if (unknown === undefined) return;
  const text = `remove_configs has the unknown setting ${unknown}; DescribeConfig lists all names`;
  throw new TidemarkError('INVALID_CONFIG', text);
}
