// AdminService.ListTopicNames. With thousands of topics, it costs a small fraction of GetMetadata.

import { hasRetentionGroup, RETENTION_GROUPS_CONFIG } from '@tidemark/config';
import type { TopicImage } from '@tidemark/controller';
import type { ListTopicNamesRequestOutput, ListTopicNamesResponse } from '@tidemark/messages';
import { checkedByHandler } from '../../access/access-rule.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest, type ApiCall } from '../../request.ts';

/** DescribeReplicas also shows this setting with DESCRIBE alone. */
const isQueue = ({ name, configs }: TopicImage): boolean =>
  hasRetentionGroup(configs.get(RETENTION_GROUPS_CONFIG), name);

export const listTopicNames = defineRequest({
  name: 'ListTopicNames',
  allow: checkedByHandler,
  handle(
    { authorizer, metadata }: NodeContext,
    { queuesOnly }: ListTopicNamesRequestOutput,
    { caller }: ApiCall,
  ): ListTopicNamesResponse {
    const names = [...metadata.image.topics()]
      .filter((topic) => !queuesOnly || isQueue(topic))
      .map(({ name }) => name);
    return { topics: names.filter((name) => authorizer.allows(caller, 'describe', 'topic', name)).sort() };
  },
});
