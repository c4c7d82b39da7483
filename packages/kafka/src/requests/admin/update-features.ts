// UpdateFeatures (KIP-584). Only Tidemark's `metadata.version` can change, and only upwards. Requests for other features can only confirm
// their level.

import { requests, type BrokerContext, type RequestDefinition } from '@tidemark/api';
import { errorDetail, type WireError } from '@tidemark/messages';
import { serve } from '../../server/handler.ts';
import { featuresOf, METADATA_FEATURE } from '../features.ts';
import { errorOf } from '../partition-error.ts';
import { api, type RequestOf } from '../../wire/api.ts';
import { array, boolean, int16, int32, int8, string, struct } from '../../wire/schema.ts';

export const updateFeatures = api({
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

type Update = RequestOf<typeof updateFeatures>['featureUpdates'][number];
type Result = { readonly feature: string; readonly error: WireError | undefined };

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

const checkUpdates: RequestDefinition<
  BrokerContext,
  { readonly featureUpdates: readonly Update[] },
  { readonly results: readonly Result[] }
> = {
  name: 'UpdateFeatures',
  allow: { kind: 'cluster', operation: 'alter' },
  handle({ metadata }, { featureUpdates }) {
    const features = featuresOf(metadata.image);
    return {
      results: featureUpdates.map((update) => {
        const problem = problemOf(features, update);
        const error = problem === undefined ? undefined : errorDetail('INVALID_UPDATE_VERSION', problem);
        return { feature: update.feature, error };
      }),
    };
  },
};

export const updateFeaturesHandler = serve(updateFeatures, {
  async handle({ run }, { featureUpdates, validateOnly, timeoutMs }) {
    const { results } = await run(checkUpdates, { featureUpdates });
    const level = featureUpdates.findLast(({ feature }) => feature === METADATA_FEATURE)?.maxVersionLevel;
    // As in Kafka, the updates of a request succeed or fail together.
    let error: Parameters<typeof errorOf>[0] = results.find((result) => result.error !== undefined)?.error;
    if (error === undefined && level !== undefined) {
      error = (await run(requests.upgradeMetadataVersion, { level, validateOnly, timeoutMs })).error;
    }
    return {
      ...errorOf(error),
      results: results.map((result) => ({ feature: result.feature, ...errorOf(result.error ?? error) })),
    };
  },
  refuse: (_request, error) => errorOf(error),
});
