// The features of the cluster, which ApiVersions lists and UpdateFeatures changes (KIP-584).

import type { MetadataImage } from '@tidemark/controller';
import { METADATA_VERSION, METADATA_VERSION_LEVEL } from '@tidemark/core';

/** Kafka's tools translate the levels of `metadata.version` to releases of Kafka, so Tidemark's own levels have another name. */
export const METADATA_FEATURE = `tidemark.${METADATA_VERSION}`;

/** Kafka's level of `metadata.version` for 4.3, whose protocol this listener speaks. Web consoles derive the broker's version from it. */
const KAFKA_METADATA_LEVEL = 30;

/**
 * Features of Kafka are missing until they are complete. With `transaction.version` 2, brokers add partitions to transactions, and Java
 * producers send no AddPartitionsToTxn (KIP-890).
 */
export const featuresOf = (image: MetadataImage) => [
  {
    name: METADATA_FEATURE,
    lowest: 1,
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
