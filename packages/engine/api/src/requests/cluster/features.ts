// The features of the cluster, which Kafka's ApiVersions lists and UpdateFeatures changes (KIP-584).

import type { MetadataImage } from '@tidemark/controller';
import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { errorDetail } from '@tidemark/messages';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { defineRequest } from '../../request.ts';

/**
 * Kafka's tools translate the levels of `metadata.version` to releases of Kafka, so Tidemark's own levels
 * have another name.
 */
export const METADATA_FEATURE = `tidemark.${METADATA_VERSION}`;

/**
 * Kafka's level of `metadata.version` for 4.3, whose protocol Tidemark speaks. Web consoles derive the
 * broker's version from it.
 */
const KAFKA_METADATA_LEVEL = 30;

/**
 * Returns the cluster's features and their levels. A Kafka feature is listed only if Tidemark implements it
 * completely. With `transaction.version` 2, brokers add partitions to transactions, and Java producers send
 * no AddPartitionsToTxn (KIP-890).
 */
export const featuresOf = (image: MetadataImage) => [
  {
    name: METADATA_FEATURE,
    lowest: FIRST_METADATA_VERSION_LEVEL,
    highest: METADATA_VERSION_LEVEL,
    level: image.metadataVersion,
  },
  {
    name: METADATA_VERSION,
    lowest: KAFKA_METADATA_LEVEL,
    highest: KAFKA_METADATA_LEVEL,
    level: KAFKA_METADATA_LEVEL,
  },
  { name: 'group.version', lowest: 1, highest: 1, level: 1 },
  { name: 'transaction.version', lowest: 2, highest: 2, level: 2 },
  { name: 'share.version', lowest: 1, highest: 1, level: 1 },
];

interface Update {
  readonly feature: string;
  readonly maxVersionLevel: number;
  readonly upgradeType: number;
  readonly allowDowngrade: boolean;
}

const UPGRADE = 1;
const UNSAFE_DOWNGRADE = 3;

function problemOf(features: ReturnType<typeof featuresOf>, update: Update): string | undefined {
  const { feature, maxVersionLevel, upgradeType } = update;
  if (upgradeType < UPGRADE || upgradeType > UNSAFE_DOWNGRADE) {
    return `the upgrade type is ${upgradeType}, but must be from ${UPGRADE} to ${UNSAFE_DOWNGRADE}`;
  }
  const known = features.find(({ name }) => name === feature);
  if (known === undefined) {
    return `this cluster does not have the feature ${feature}, only ${features.map(({ name }) => name).join(', ')}`;
  }
  const { highest, level } = known;
  if (maxVersionLevel === level) return undefined;
  const change = `${feature} is at level ${level} and cannot change to ${maxVersionLevel}`;
  if (maxVersionLevel < level) return `${change}: Tidemark does not lower the level of a feature`;
  if (maxVersionLevel > highest)
    return `${change}: this version of Tidemark supports levels up to ${highest}`;
  if (upgradeType !== UPGRADE || update.allowDowngrade) return `${change}: the request is for a downgrade`;
  return undefined;
}

/**
 * Validates the updates of Kafka's UpdateFeatures. `upgradeMetadataVersion` applies the only one that can
 * change a level.
 */
export const checkFeatureUpdates = defineRequest({
  name: 'UpdateFeatures',
  cost: perEntry,
  allow: onCluster('alter'),
  handle({ metadata }: NodeContext, { featureUpdates }: { readonly featureUpdates: readonly Update[] }) {
    const features = featuresOf(metadata.image);
    return {
      results: featureUpdates.map((update) => {
        const problem = problemOf(features, update);
        const error = problem === undefined ? undefined : errorDetail('INVALID_UPDATE_VERSION', problem);
        return { feature: update.feature, error };
      }),
    };
  },
});
