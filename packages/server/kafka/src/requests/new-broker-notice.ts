// Makes a consumer that can be redirected refresh its metadata when a broker has joined or returned. See `KnownBrokers`.

import { errorDetail, type FetchPartitionResponse, type FetchRequestOutput } from '@tidemark/messages';
import type { KafkaCall } from '../server/handler.ts';

/** The consumer may request the metadata from any broker, so all of them need time to apply the change. */
const PROPAGATION_MS = 200;

const NEW_BROKER = errorDetail(
  'NOT_LEADER_OR_FOLLOWER',
  'a broker has joined the cluster: refresh the metadata',
);

/** The clients that send leader epochs look up unknown brokers themselves. */
export const needsNewBrokerNotice = ({ rackId = '', partitions }: FetchRequestOutput): boolean =>
  rackId !== '' && partitions.every(({ currentLeaderEpoch = -1 }) => currentLeaderEpoch < 0);

/** Replaces the results by errors if the consumer may not know a broker. */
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
