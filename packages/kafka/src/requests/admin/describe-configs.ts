// DescribeConfigs.

import { requests } from '@tidemark/api';
import { describeConfigs } from '../../messages/describe-configs.ts';
import { serve } from '../../server/handler.ts';
import {
  BROKER_LOGGER,
  configEntry,
  configResource,
  resourceResult,
  unsupported,
} from './config-resources.ts';

export const describeConfigsHandler = serve(describeConfigs, {
  async handle({ run }, { resources, includeSynonyms, includeDocumentation }) {
    const { results = [] } = await run(requests.describeConfigs, {
      ...{ resources: resources.map(configResource), keys: [], allowStale: false, includeSynonyms },
    });
    return {
      results: results.map(({ error, entries = [] }, at) => {
        const resource = resources[at]!;
        const keys = new Set(resource.configurationKeys);
        // Tools describe client metrics. There are none, which is no error.
        const isEmpty = unsupported(resource, error) !== undefined && resource.resourceType !== BROKER_LOGGER;
        return {
          ...resourceResult(resource, isEmpty ? undefined : error),
          // Each resource has its own keys. Unknown ones are ignored, and none means all.
          configs: entries
            .filter(({ name = '' }) => keys.size === 0 || keys.has(name))
            .map((entry) => {
              const { documentation, ...shown } = configEntry(entry);
              return {
                ...shown,
                synonyms: (entry.synonyms ?? []).map((synonym) => {
                  const { name, value, configSource } = configEntry(synonym);
                  return { name, value: shown.isSensitive ? null : value, source: configSource };
                }),
                documentation: includeDocumentation ? documentation : null,
              };
            }),
        };
      }),
    };
  },
  refuse: ({ resources }, error) => ({
    results: resources.map((resource) => ({ ...resourceResult(resource, error), configs: [] })),
  }),
});
