// AllocateProducerIds: assigns the next block of producer ids to a broker incarnation (KIP-730). A block is
// never assigned twice, even if its ids were not used.

import { failure, type ProducerId } from '@tidemark/core';
import { brokerIncarnation, int32, int64 } from '../field-codecs.ts';
import { PRODUCER_ID_BLOCK_LENGTH, unusedProducerId } from '../unused-numbers.ts';
import { defineCommand, commandResult } from './command.ts';
import { checkBrokerEpoch } from './fence-broker.ts';

export const allocateProducerIds = defineCommand({
  type: 'allocateProducerIds',
  code: 15,
  fields: brokerIncarnation,
  response: { firstProducerId: int64(), length: int32() },
  handle: ({ brokerId, brokerEpoch }, { image, wallMs }) => {
    const broker = checkBrokerEpoch(image, brokerId, brokerEpoch);
    if ('error' in broker) return broker;
    const firstProducerId = unusedProducerId(image.nextProducerId, wallMs);
    const nextProducerId = firstProducerId + PRODUCER_ID_BLOCK_LENGTH;
    if (!Number.isSafeInteger(nextProducerId)) {
      return failure('UNKNOWN_SERVER_ERROR', 'All producer IDs are in use.');
    }
    return commandResult({ firstProducerId, length: PRODUCER_ID_BLOCK_LENGTH }, [
      { type: 'producerIds', nextProducerId: nextProducerId as ProducerId },
    ]);
  },
});
