// UnregisterBroker (KIP-631): removes a decommissioned broker from the metadata. A live broker is rejected,
// because its next heartbeat would fail and end its process. A broker with replicas is rejected, because its
// partitions would keep replicas on a missing broker. No broker is removed while a partition has lost its
// last complete copy, because a stopped broker cannot tell whether it has an older one.

import { failure, partitionName, type BrokerId, type Failure } from '@tidemark/core';
import { int32 } from '../field-codecs.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { mayDropCopies } from '../partitions/durable-copies.ts';
import { topicsOf } from '../partitions/partition-reconciliation.ts';
import { defineCommand, commandResult } from './command.ts';

/** Also removes the broker's dynamic configs. Errors: BROKER_ID_NOT_REGISTERED, INVALID_REQUEST. */
export const unregisterBroker = defineCommand({
  type: 'unregisterBroker',
  code: 16,
  fields: { brokerId: int32<BrokerId>() },
  response: { brokerId: int32<BrokerId>() },
  handle: ({ brokerId }, { image, sessions, nowMs }) => {
    const broker = image.broker(brokerId);
    if (broker === undefined) {
      return failure('BROKER_ID_NOT_REGISTERED', `Broker ${brokerId} is not registered.`);
    }
    if (!broker.fenced || sessions.isAlive(brokerId, nowMs)) return alive(brokerId, broker.fenced);
    const { replicas, topics } = image.replicaCounts(brokerId);
    if (replicas > 0) {
      const named = [...topics.entries()].slice(0, 3).map(([id]) => image.topicById(id)!.name);
      return failure(
        'INVALID_REQUEST',
        `Broker ${brokerId} has ${replicas} replica${replicas === 1 ? '' : 's'}, in ${named.join(', ')}${topics.size > 3 ? ' and other topics' : ''}. Move them to other brokers first.`,
      );
    }
    const error = checkRetiredLogs(image, brokerId);
    if (error !== undefined) return error;
    const own = [...image.brokerConfigs(brokerId).keys()].map((name): MetadataRecord => {
      return { type: 'brokerConfig', brokerId, name, value: null };
    });
    return commandResult({ brokerId }, [
      ...own,
      { type: 'unregisterBroker', brokerId, brokerEpoch: broker.epoch },
    ]);
  },
});

function checkRetiredLogs(image: MetadataImage, brokerId: BrokerId): Failure | undefined {
  for (const { name, partitions } of topicsOf(image, image.index.leaderless)) {
    const lost = partitions.find((each) => !mayDropCopies(each, { reason: 'unregistered' }));
    if (lost === undefined) continue;
    return failure(
      'INVALID_REQUEST',
      `${partitionName(name, lost.partition)} has lost its last complete copy, and broker ${brokerId} may have an older one. Start the broker if you can, and run tidemark partition accept-loss first.`,
    );
  }
  return undefined;
}

function alive(brokerId: number, fenced: boolean): Failure {
  const why = fenced ? 'is still active' : 'is not fenced';
  return failure(
    'INVALID_REQUEST',
    `Broker ${brokerId} ${why}. Stop it and wait until its session expires (broker.session.timeout.ms).`,
  );
}
