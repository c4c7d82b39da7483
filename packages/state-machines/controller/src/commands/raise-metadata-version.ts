// RaiseMetadataVersion: lets all nodes use the formats of a higher level (KIP-778). The level never
// decreases.

import { flag, listOf, struct } from '@tidemark/codec';
import { failure, METADATA_VERSION } from '@tidemark/core';
import { brokerIncarnation, int32 } from '../field-codecs.ts';
import { defineCommand, commandResult } from './command.ts';

/**
 * The sender has confirmed that every node supports `level`. Idempotent. Errors: INVALID_UPDATE_VERSION;
 * FEATURE_UPDATE_FAILED if a broker has registered since the confirmation, possibly with another version.
 */
export const raiseMetadataVersion = defineCommand({
  type: 'raiseMetadataVersion',
  code: 30,
  fields: {
    level: int32(),
    /** The incarnations that have confirmed the level. */
    brokers: listOf(struct(brokerIncarnation)),
    validateOnly: flag,
  },
  response: { previousLevel: int32() },
  handle: ({ level, brokers, validateOnly }, { image, highestLevel }) => {
    const previousLevel = image.metadataVersion;
    if (level === previousLevel) return commandResult({ previousLevel });
    if (level < previousLevel) {
      return failure(
        'INVALID_UPDATE_VERSION',
        `${METADATA_VERSION} is at level ${previousLevel} and cannot be lowered to ${level}, because nodes may have stored data in its formats.`,
      );
    }
    if (level > highestLevel) {
      return failure(
        'INVALID_UPDATE_VERSION',
        `The active controller supports ${METADATA_VERSION} up to ${highestLevel}, not ${level}. Upgrade all nodes first.`,
      );
    }
    const confirmed = new Map(brokers.map(({ brokerId, brokerEpoch }) => [brokerId, brokerEpoch]));
    const unconfirmed = image.brokers().find(({ id, epoch }) => confirmed.get(id) !== epoch);
    if (unconfirmed !== undefined) {
      return failure(
        'FEATURE_UPDATE_FAILED',
        `Broker ${unconfirmed.id} has started while the versions of the nodes were checked. Try again.`,
      );
    }
    const record = { type: 'featureLevel', feature: METADATA_VERSION, level } as const;
    return commandResult({ previousLevel }, validateOnly ? [] : [record]);
  },
});
