// AlterConfigs, which replaces all overrides of a resource. Deprecated in Kafka in favor of IncrementalAlterConfigs, but still in use.

import { requests } from '@tidemark/api';
import { alterConfigs } from '../../messages/alter-configs.ts';
import { serve } from '../../server/handler.ts';
import { configResource, resourceResult } from './config-resources.ts';

export const alterConfigsHandler = serve(alterConfigs, {
  async handle({ run }, { resources, validateOnly }) {
    const { results = [] } = await run(requests.alterConfigs, {
      validateOnly,
      resources: resources.map(({ configs, ...resource }) => ({
        resource: configResource(resource),
        replace: true,
        expectedAbsent: [],
        changes: configs.map(({ name, value }) => ({
          name,
          operation: 'CONFIG_OPERATION_UNSPECIFIED' as const,
          ...(value !== null && { value }),
        })),
      })),
    });
    return {
      responses: resources.map((resource, at) => resourceResult(resource, results[at]?.error)),
    };
  },
  refuse: ({ resources }, error) => ({
    responses: resources.map((resource) => resourceResult(resource, error)),
  }),
});
