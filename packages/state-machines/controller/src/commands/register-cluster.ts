// RegisterCluster: sets the cluster id and feature level of an empty metadata log. The cluster id never
// changes.

import { text } from '@tidemark/codec';
import { failure, METADATA_VERSION } from '@tidemark/core';
import { int32 } from '../field-codecs.ts';
import { defineCommand, commandResult } from './command.ts';

/** The first command in a cluster's life. Idempotent. */
export const registerCluster = defineCommand({
  type: 'registerCluster',
  code: 1,
  fields: { clusterId: text },
  response: {
    clusterId: text,
    /** The current level of `metadata.version`. */
    metadataVersion: int32(),
  },
  handle: ({ clusterId }, { image, initialLevel: level }) => {
    if (clusterId === '') return failure('INVALID_REQUEST', 'The cluster ID is empty.');
    if (image.clusterId === clusterId) {
      return commandResult({ clusterId, metadataVersion: image.metadataVersion });
    }
    if (image.clusterId !== '') {
      return failure(
        'INCONSISTENT_CLUSTER_ID',
        `The metadata belongs to cluster ${image.clusterId}, not ${clusterId}. Use the data directory of the right cluster, or an empty one.`,
      );
    }
    return commandResult({ clusterId, metadataVersion: level }, [
      { type: 'cluster', clusterId },
      { type: 'featureLevel', feature: METADATA_VERSION, level },
    ]);
  },
});
