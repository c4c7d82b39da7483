// AdminService.ListStoredTopics: lists the topics in the object store. Like a restore, it requires `alter` on
// the cluster, because no ACL covers the topics of other clusters.

import { isFailure } from '@tidemark/core';
import {
  failureDetail,
  type ListStoredTopicsRequestOutput,
  type ListStoredTopicsResponse,
} from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import { isBrokerContext, type NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';
import { NOT_A_BROKER } from './restore-topic.ts';

export const listStoredTopics = defineRequest({
  name: 'ListStoredTopics',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    { sourceCluster, token }: ListStoredTopicsRequestOutput,
  ): Promise<ListStoredTopicsResponse> {
    if (!isBrokerContext(context)) return { error: failureDetail(NOT_A_BROKER) };
    // A cluster that waits for the backup with its own ID needs no choice among the others in the bucket.
    const awaited =
      context.backups.awaitedRestore.cause === undefined ? '' : context.metadata.image.clusterId;
    const page = await context.restores.listTopics(sourceCluster || awaited, token);
    if (isFailure(page)) return { error: failureDetail(page) };
    const copied = token === '' ? await context.backups.listTopics(page.sourceCluster) : [];
    return isFailure(copied) ? { error: failureDetail(copied) } : { ...page, backedUpTopics: [...copied] };
  },
});
