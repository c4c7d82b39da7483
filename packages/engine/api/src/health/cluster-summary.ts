// The figures at the top of a health report: brokers, running moves and the latest backup. They come from the
// metadata, so a dead broker or object store does not delay them. `ClusterSummary` in the protos has the
// fields.

import { listReassignments } from '@tidemark/controller';
import type { ClusterSummary } from '@tidemark/messages';
import type { HealthInputs } from './health-reason.ts';

const STORE_URL = 'remote.log.storage.url';

const sortedSet = (ids: readonly number[]): number[] => [...new Set(ids)].sort((one, other) => one - other);

export function clusterSummary(
  { image, config, reports = [] }: HealthInputs,
  unavailableNodeIds: readonly number[],
): ClusterSummary {
  const moves = listReassignments(image).map(({ partition }) => partition);
  // A controller without the broker role need not have the setting itself.
  const brokersHaveBucket = reports.some(({ settings }) =>
    settings.some(({ name, value }) => name === STORE_URL && value !== ''),
  );
  return {
    brokerCount: image.brokers().length,
    unavailableBrokerIds: image.brokers().flatMap(({ id }) => (unavailableNodeIds.includes(id) ? id : [])),
    movingPartitionCount: moves.length,
    sourceBrokerIds: sortedSet(moves.flatMap(({ removingReplicas }) => removingReplicas)),
    targetBrokerIds: sortedSet(moves.flatMap(({ addingReplicas }) => addingReplicas)),
    hasBucket: brokersHaveBucket || config.get(STORE_URL) !== '',
    backupTimestampMs: image.latestBackup?.startedMs ?? -1,
  };
}
