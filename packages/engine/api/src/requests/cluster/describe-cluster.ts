// ClusterService.DescribeCluster: lists the nodes with their roles and counts unhealthy partitions.

import {
  type BrokerImage,
  type MetadataImage,
  partitionCountOf,
  type TopicImage,
  topicsInNamespace,
} from '@tidemark/controller';
import type { BrokerId, NodeId } from '@tidemark/core';
import type {
  ClusterNode,
  DescribeClusterRequestOutput,
  DescribeClusterResponse,
  FeatureLevel,
  NodeEndpoint,
} from '@tidemark/messages';
import { allowAuthenticated } from '../../access/access-rule.ts';
import type { Caller } from '../../access/caller.ts';
import { namespaceOfCaller } from '../../access/namespace-authorizer.ts';
import { perEntry } from '../../cost.ts';
import { partitionHealth } from '../../health/partition-health.ts';
import { defineRequest, type ApiCall } from '../../request.ts';
import { waitForReadBarrier } from '../linearizable-reads.ts';
import { isQuorumLeader } from '../quorum/describe-quorum.ts';
import type { QuorumContext } from '../quorum/quorum-context.ts';
import { describeBrokers } from './metadata-responses.ts';

export const describeCluster = defineRequest({
  name: 'DescribeCluster',
  cost: perEntry,
  allow: allowAuthenticated,
  async handle(
    context: QuorumContext,
    request: DescribeClusterRequestOutput,
    { caller }: Pick<ApiCall, 'caller'>,
  ): Promise<DescribeClusterResponse> {
    const error = await waitForReadBarrier(context, request);
    const { metadata, config, clusterId, version } = context;
    const { image, quorum } = metadata;
    const topics = countedTopics(image, caller);
    const { offline, underMinIsr, underReplicated } = partitionHealth(
      image,
      config,
      isQuorumLeader(context) ? metadata.sessions?.offlineReplicas(image) : undefined,
      topics,
    );
    return {
      ...(error === undefined ? {} : { error }),
      clusterId,
      controllerId: quorum.leader?.nodeId ?? -1,
      brokers: describeBrokers(context, image),
      metadataOffset: image.offset,
      version,
      topicCount: topics.length,
      partitionCount: partitionCountOf(topics),
      nodes: nodeResponses(context),
      features: featureLevels(image),
      offlinePartitionCount: offline.count,
      underReplicatedPartitionCount: offline.count + underMinIsr.count + underReplicated.count,
      underMinIsrPartitionCount: underMinIsr.count,
    };
  },
});

function countedTopics(image: MetadataImage, caller: Caller): readonly TopicImage[] {
  const namespace = namespaceOfCaller(image.access, caller);
  if (namespace === undefined) return [...image.topics()];
  return namespace === null ? [] : topicsInNamespace(image, namespace);
}

function featureLevels(image: MetadataImage): FeatureLevel[] {
  return [...image.parts.features]
    .map(([name, level]) => ({ name, level }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

function nodeResponses({ metadata }: QuorumContext): ClusterNode[] {
  const { image, quorum, self } = metadata;
  const nodeIds = new Set<number>([
    self.nodeId,
    ...image.brokers().map(({ id }) => id),
    ...quorum.voters.map(({ nodeId }) => nodeId),
    ...quorum.replicas.map(({ key }) => key.nodeId),
  ]);
  return [...nodeIds]
    .sort((a, b) => a - b)
    .map((id): ClusterNode => {
      const broker = image.broker(id);
      const voter = quorum.voters.find(({ nodeId }) => nodeId === id);
      const peer = voter?.endpoint ?? metadata.addressOf(id as NodeId);
      return {
        id,
        roles: [
          ...(broker === undefined ? [] : (['NODE_ROLE_BROKER'] as const)),
          ...(voter === undefined ? [] : (['NODE_ROLE_CONTROLLER'] as const)),
        ],
        rack: broker?.rack ?? '',
        hostId: broker?.hostId ?? '',
        brokerEpoch: broker?.epoch ?? -1,
        fenced: broker?.fenced ?? false,
        inControlledShutdown: broker?.inControlledShutdown ?? false,
        endpoints: endpointsOf(broker, peer),
        drained: broker !== undefined && image.isDrained(broker.id),
        impairments: image.impairments(id as BrokerId).map(({ kind }) => kind),
        leaderRank: broker === undefined ? 0 : image.leaderRank(broker.id),
        membership: voter === undefined ? 'QUORUM_MEMBERSHIP_OBSERVER' : 'QUORUM_MEMBERSHIP_VOTER',
      };
    });
}

/**
 * Returns the endpoints that a broker has registered. For a controller without the broker role only the PEER
 * address is known.
 */
function endpointsOf(
  broker: BrokerImage | undefined,
  peer: { readonly host: string; readonly port: number } | undefined,
): NodeEndpoint[] {
  if (broker !== undefined) return broker.endpoints.map(({ name, host, port }) => ({ name, host, port }));
  return peer === undefined ? [] : [{ name: 'PEER', host: peer.host, port: peer.port }];
}
