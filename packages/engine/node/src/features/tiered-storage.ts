// Tiered storage: uploads of led partitions, and reads of uploaded records.
import { brokerConfigWith } from '@tidemark/config';
import { brokerConfigsChanged, type MetadataImage } from '@tidemark/controller';
import { BufferPool, type ObjectStore, ObjectStoreError } from '@tidemark/core';
import {
  RemoteLogManager,
  RestoreManager,
  WatchedStore,
  type TieredStorageSettings,
} from '@tidemark/tiering';
import type { Feature, FeatureContext } from './feature.ts';

export interface TieredStorageServices {
  readonly remoteLogs: RemoteLogManager;
  readonly restores: RestoreManager;
  /** Undefined on a broker without an object store. */
  readonly watchedStore: WatchedStore | undefined;
}

const reject = (operation: keyof ObjectStore) => (key: string) =>
  Promise.reject(
    new ObjectStoreError(
      'rejected',
      operation,
      key,
      'this broker has no object store. Set remote.log.storage.url and restart it',
    ),
  );

/**
 * Stand-in for a broker without `remote.log.storage.url`. Every operation fails as in an outage of the object
 * store, so the broker keeps its records on disk.
 */
const NO_STORE: ObjectStore = {
  put: reject('put'),
  get: reject('get'),
  list: reject('list'),
  delete: reject('delete'),
  close: () => undefined,
};

export function openTieredStorage(
  context: FeatureContext,
  settings: TieredStorageSettings,
): Feature<TieredStorageServices> {
  const { calls, clock, codecs, config, metadata, onError, prng, replicas } = context;
  const watchedStore = context.objectStore && new WatchedStore(context.objectStore, clock, calls.self);
  const store = watchedStore ?? NO_STORE;
  const remoteLogs = new RemoteLogManager({
    self: calls.self,
    clock,
    prng,
    codecs,
    buffers: context.buffers ?? new BufferPool(),
    settings,
    replicas,
    onError,
    store,
    controller: metadata,
    onFatal: context.fatalIn('tiered storage'),
  });
  replicas.useRemoteTier(remoteLogs.tier);
  replicas.followLeaderships(remoteLogs);
  const follow = (image: MetadataImage, previous?: MetadataImage): void => {
    if (image.usesObjectStore) remoteLogs.start();
    if (previous !== undefined && !brokerConfigsChanged(image, previous)) return;
    const current = brokerConfigWith(config, image.brokerConfigs(''), image.brokerConfigs(calls.self));
    remoteLogs.uploadQuota.setRate(current.get('remote.log.manager.copy.max.bytes.per.second'));
    remoteLogs.downloadQuota.setRate(current.get('remote.log.manager.fetch.max.bytes.per.second'));
  };
  follow(metadata.image);
  const stopListening = metadata.onImage(follow);
  return {
    services: { remoteLogs, restores: new RestoreManager(clock, prng, store, metadata), watchedStore },
    close: () => {
      stopListening();
      remoteLogs.close();
    },
  };
}
