// UpdateFeatures (KIP-584). Only Tidemark's `metadata.version` can change, and only upwards. Requests for
// other features can only confirm their level.

import { requests, METADATA_FEATURE } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { defineHandler } from '../../server/handler.ts';
import { errorFields } from '../partition-error.ts';
import { defineApi } from '../../wire/api.ts';

const { array, boolean, int16, int32, int8, string, struct } = kafkaTypes;

export const updateFeatures = defineApi({
  key: 57,
  name: 'UpdateFeatures',
  versions: [0, 2],
  flexibleSince: 0,
  request: {
    timeoutMs: int32,
    featureUpdates: array(
      struct({
        feature: string,
        maxVersionLevel: int16,
        allowDowngrade: boolean.until(0),
        upgradeType: int8.or(1).since(1),
      }),
    ),
    validateOnly: boolean.since(1),
  },
  response: {
    throttleTimeMs: int32.or(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    results: array(struct({ feature: string, errorCode: int16, errorMessage: string.nullable() }))
      .or([])
      .until(1),
  },
});

export const updateFeaturesHandler = defineHandler(updateFeatures, {
  async handle({ run }, { featureUpdates, validateOnly, timeoutMs }) {
    const { results } = await run(requests.checkFeatureUpdates, { featureUpdates });
    const level = featureUpdates.findLast(({ feature }) => feature === METADATA_FEATURE)?.maxVersionLevel;
    // As in Kafka, the updates of a request succeed or fail together.
    let error: Parameters<typeof errorFields>[0] = results.find(
      (result) => result.error !== undefined,
    )?.error;
    if (error === undefined && level !== undefined) {
      error = (await run(requests.upgradeMetadataVersion, { level, validateOnly, timeoutMs })).error;
    }
    return {
      ...errorFields(error),
      results: results.map((result) => ({ feature: result.feature, ...errorFields(result.error ?? error) })),
    };
  },
  errorResponse: (_request, error) => errorFields(error),
});
