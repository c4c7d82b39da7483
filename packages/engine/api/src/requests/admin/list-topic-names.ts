// AdminService.ListTopicNames. With thousands of topics, it costs a small fraction of GetMetadata.

import type { ListTopicNamesRequestOutput, ListTopicNamesResponse } from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import { perClusterPartition } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

export const listTopicNames = defineRequest({
  name: 'ListTopicNames',
  cost: perClusterPartition(64),
  allow: checkedByHandler,
  handle(
    { authorizer, metadata }: NodeContext,
    _request: ListTopicNamesRequestOutput,
    { caller }: ApiCall,
  ): ListTopicNamesResponse {
    const names = [...metadata.image.topics()].map(({ name }) => name);
    return { topics: names.filter((name) => authorizer.allows(caller, 'describe', 'topic', name)).sort() };
  },
});
