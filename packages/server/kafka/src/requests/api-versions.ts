// ApiVersions: the first request of most clients. Lists what this broker offers, and the features of the
// cluster.

import { featuresOf } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorCode, defineHandler, type Handler } from '../server/handler.ts';
import { defineApi } from '../wire/api.ts';

const { array, boolean, int16, int32, int64, string, struct } = kafkaTypes;

export const apiVersions = defineApi({
  key: 18,
  name: 'ApiVersions',
  versions: [0, 4],
  flexibleSince: 3,
  request: {
    clientSoftwareName: string.since(3),
    clientSoftwareVersion: string.since(3),
  },
  response: {
    errorCode: int16,
    apiKeys: array(struct({ apiKey: int16, minVersion: int16, maxVersion: int16 })),
    throttleTimeMs: int32.or(0).since(1),
    supportedFeatures: array(struct({ name: string, minVersion: int16, maxVersion: int16 }))
      .since(3)
      .tagged(0),
    finalizedFeaturesEpoch: int64.or(-1).since(3).tagged(1),
    finalizedFeatures: array(struct({ name: string, maxVersionLevel: int16, minVersionLevel: int16 }))
      .since(3)
      .tagged(2),
    zkMigrationReady: boolean.since(3).tagged(3),
  },
});

/** Valid names and versions of client software (KIP-511). */
const SOFTWARE = /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?$/i;

/** `handlers` returns all handlers of the listener, including this one. */
export const apiVersionsHandler = (handlers: () => Iterable<Handler>): Handler => {
  const apiKeys = () =>
    [...handlers()].map(({ api: { key, versions } }) => ({
      apiKey: key,
      minVersion: versions[0],
      maxVersion: versions[1],
    }));
  return defineHandler(apiVersions, {
    handle({ version, context: { metadata }, caller }, { clientSoftwareName, clientSoftwareVersion }) {
      const isValid =
        version < 3 || (SOFTWARE.test(clientSoftwareName) && SOFTWARE.test(clientSoftwareVersion));
      if (!isValid) return { errorCode: errorTable.INVALID_REQUEST.code, apiKeys: [] };
      if (version >= 3) caller.connection?.setSoftware(clientSoftwareName, clientSoftwareVersion);
      const features = featuresOf(metadata.image);
      return {
        errorCode: 0,
        apiKeys: apiKeys(),
        supportedFeatures: features.map(({ name, lowest, highest }) => ({
          name,
          minVersion: lowest,
          maxVersion: highest,
        })),
        finalizedFeaturesEpoch: metadata.image.offset,
        finalizedFeatures: features.map(({ name, level }) => ({
          name,
          minVersionLevel: level,
          maxVersionLevel: level,
        })),
      };
    },
    errorResponse: (_request, error) => ({ errorCode: errorCode(error), apiKeys: apiKeys() }),
  });
};
