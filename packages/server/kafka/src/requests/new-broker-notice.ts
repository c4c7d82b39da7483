// Makes a consumer that can be redirected refresh its metadata when a broker has joined or returned. See
// `KnownBrokers`.

import { errorDetail, type FetchPartitionResponse, type FetchRequestOutput } from '@tidemark/messages';
import type { KafkaCall } from '../server/handler.ts';

/**
 * Delay before a consumer is told to refresh its metadata. The consumer may ask any broker, so all brokers
 * need time to learn of the new broker.
 */
const PROPAGATION_MS = 200;

const NEW_BROKER = errorDetail(
  'NOT_LEADER_OR_FOLLOWER',
  'a broker has joined the cluster: refresh the metadata',
);

/**
 * Returns whether the consumer must be told about new brokers. This applies if it has a rack, so that it can
 * be redirected to a follower, and sends no leader epochs. Clients that send leader epochs look up unknown
 * brokers themselves.
 */
export const needsNewBrokerNotice = ({ rackId = '', partitions }: FetchRequestOutput): boolean =>
  rackId !== '' && partitions.every(({ currentLeaderEpoch = -1 }) => currentLeaderEpoch < 0);

/**
 * If a broker with a rack has become available since this connection's previous fetch, replaces the results
 * with errors that make the consumer refresh its metadata.
 */
export async function withNewBrokerNotice(
  { context, knownBrokers }: Pick<KafkaCall, 'context' | 'knownBrokers'>,
  results: readonly FetchPartitionResponse[],
): Promise<readonly FetchPartitionResponse[]> {
  if (!knownBrokers.update(context.metadata.image.brokers().filter(({ rack }) => rack !== '')))
    return results;
  await new Promise<void>((resolve) => void context.clock.setTimer(PROPAGATION_MS, resolve));
  const unread = { parts: [], sizeBytes: 0, abortedTransactions: [], preferredReadReplica: -1 };
  return results.map((result) => ({ error: NEW_BROKER, ...result, ...unread }));
}
