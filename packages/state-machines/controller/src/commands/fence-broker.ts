// FenceBroker and UnfenceBroker. A fenced broker can neither lead partitions nor join the ISR.

import { flag } from '@tidemark/codec';
import { failure, type BrokerEpoch, type BrokerId, type Failure } from '@tidemark/core';
import { brokerIncarnation } from '../field-codecs.ts';
import type { BrokerImage, MetadataImage } from '../image/metadata-image.ts';
import type { MetadataRecord } from '../metadata-record.ts';
import { needsReconciliation, reconcilePartitions } from '../partitions/partition-reconciliation.ts';
import { defineCommand, commandResult, type CommandContext } from './command.ts';

export const fenceBroker = defineCommand({
  type: 'fenceBroker',
  code: 3,
  fields: brokerIncarnation,
  response: { fenced: flag },
  handle: ({ brokerId, brokerEpoch }, context) => {
    const broker = checkBrokerEpoch(context.image, brokerId, brokerEpoch);
    if ('error' in broker) return broker;
    return commandResult({ fenced: true }, broker.fenced ? [] : fencingRecords(broker, true, context));
  },
});

export const unfenceBroker = defineCommand({
  type: 'unfenceBroker',
  code: 4,
  fields: brokerIncarnation,
  response: { fenced: flag },
  handle: ({ brokerId, brokerEpoch }, context) => {
    const broker = checkBrokerEpoch(context.image, brokerId, brokerEpoch);
    if ('error' in broker) return broker;
    if (!broker.fenced) return commandResult({ fenced: false });
    if (needsReconciliation(context.image, brokerId)) return commandResult({ fenced: true });
    return commandResult({ fenced: false }, fencingRecords(broker, false, context));
  },
});

/** Records for the broker's change and the resulting partition changes. */
export function fencingRecords(
  { id: brokerId, epoch: brokerEpoch, inControlledShutdown }: BrokerImage,
  fenced: boolean,
  { image, config }: CommandContext,
): readonly MetadataRecord[] {
  const change: MetadataRecord = { type: 'brokerChange', brokerId, brokerEpoch, fenced };
  const isActive = !fenced && !inControlledShutdown;
  return [change, ...reconcilePartitions(image, config, { brokerId, isActive })];
}

/** Returns the broker if `epoch` belongs to its current incarnation. */
export function checkBrokerEpoch(
  image: MetadataImage,
  id: BrokerId,
  epoch: BrokerEpoch,
): BrokerImage | Failure {
  const broker = image.broker(id);
  if (broker === undefined) return failure('BROKER_ID_NOT_REGISTERED', `Broker ${id} is not registered.`);
  if (broker.epoch === epoch) return broker;
  return failure(
    'STALE_BROKER_EPOCH',
    `Broker ${id} has epoch ${broker.epoch}, but the request has epoch ${epoch}.`,
  );
}
