// ListConfigResources (KIP-1142). Topics, brokers and groups have configs; version 0 only requests client
// metrics, which Tidemark does not have.

import { requests, groupsWithVisibleConfigs } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { BROKER_RESOURCE, GROUP_RESOURCE, TOPIC_RESOURCE } from './config-resources.ts';
import { defineApi } from '../../wire/api.ts';

const { array, int16, int32, int8, string, struct } = kafkaTypes;

export const listConfigResources = defineApi({
  key: 74,
  name: 'ListConfigResources',
  versions: [0, 1],
  flexibleSince: 0,
  request: {
    resourceTypes: array(int8).since(1),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    configResources: array(struct({ resourceName: string, resourceType: int8.or(16).since(1) })),
  },
});

export const listConfigResourcesHandler = defineHandler(listConfigResources, {
  async handle({ run, version, context, caller }, { resourceTypes }) {
    if (version === 0) return { errorCode: 0, configResources: [] };
    const isRequested = (type: number): boolean => resourceTypes.length === 0 || resourceTypes.includes(type);
    const { topics = [], brokers = [] } = await run(requests.getMetadata, {
      topics: [],
      allTopics: true,
      skipTopicCreation: true,
    });
    const groups = groupsWithVisibleConfigs(context, caller);
    const resources = [
      ...topics.map(({ name = '' }) => ({ resourceName: name, resourceType: TOPIC_RESOURCE })),
      ...brokers.map(({ id = 0 }) => ({ resourceName: String(id), resourceType: BROKER_RESOURCE })),
      ...groups.map((groupId) => ({ resourceName: groupId, resourceType: GROUP_RESOURCE })),
    ];
    return {
      errorCode: 0,
      configResources: resources.filter(({ resourceType }) => isRequested(resourceType)),
    };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), configResources: [] }),
});
