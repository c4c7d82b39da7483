// Reads the generations of topics from the bucket. A generation is the content of one prefix. Methods reject
// with ObjectStoreError.

import { Semaphore } from '@tidemark/async';
import { encodeUtf8, type ObjectStore } from '@tidemark/core';
import { crc32cOfParts } from '@tidemark/record';
import type { TopicDescription } from '../format/object-formats.ts';
import type { ObjectReference } from '../read/remote-catalog.ts';
import { firstValidManifest, listManifests } from '../read/stored-manifests.ts';
import { listFolderNames, listPartitions } from '../store-listing.ts';
import type { TransactionEnd } from './incomplete-transactions.ts';

export interface Generation {
  readonly prefix: string;
  /** From the latest manifest of any partition. */
  readonly topic: TopicDescription;
  readonly writtenMs: number;
  readonly partitionCount: number;
  /** Checksum of the keys of each partition's newest manifest. It changes whenever a manifest is written. */
  readonly fingerprint: number;
  readonly transactionEnds: ReadonlyMap<number, TransactionEnd>;
}

const CONCURRENT_PARTITIONS = 16;

export class BucketScanner {
  readonly store: ObjectStore;
  /** Limits downloads of whole segments, which are large. */
  readonly downloads = new Semaphore(1);
  readonly #slots = new Semaphore(CONCURRENT_PARTITIONS);

  constructor(store: ObjectStore) {
    this.store = store;
  }

  async prefixes(cluster: string, topic: string): Promise<readonly string[]> {
    const folder = `${cluster}/${topic}/`;
    return (await listFolderNames(this.store, folder)).map((name) => `${folder}${name}/`);
  }

  /**
   * Reads the generation below each prefix, and returns them latest first. Prefixes without a valid manifest
   * are left out.
   */
  async generations(prefixes: readonly string[]): Promise<readonly Generation[]> {
    const found: Generation[] = [];
    for (const prefix of prefixes) {
      const generation = await this.#generation(prefix);
      if (generation !== undefined) found.push(generation);
    }
    return found.sort((one, other) => other.writtenMs - one.writtenMs);
  }

  /** Calls `visit` with the manifests of each partition that has a folder. */
  async mapManifests<T>(
    prefix: string,
    visit: (listed: readonly ObjectReference[], partition: number) => T | Promise<T>,
  ): Promise<T[]> {
    return this.mapPartitions(await listPartitions(this.store, prefix), async (partition) =>
      visit(await listManifests(this.store, prefix, partition), partition),
    );
  }

  /**
   * All scans of the broker share one limit of concurrency. No further partition is visited after an error.
   */
  async mapPartitions<P, T>(partitions: readonly P[], visit: (partition: P) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    for (let at = 0; at < partitions.length; at += CONCURRENT_PARTITIONS) {
      const batch = partitions.slice(at, at + CONCURRENT_PARTITIONS);
      results.push(...(await Promise.all(batch.map((each) => this.#slots.run(() => visit(each))))));
    }
    return results;
  }

  async #generation(prefix: string): Promise<Generation | undefined> {
    let latest: Pick<Generation, 'topic' | 'writtenMs'> | undefined;
    let partitionCount = 0;
    const transactionEnds = new Map<number, TransactionEnd>();
    const keys = await this.mapManifests(prefix, async (listed, partition) => {
      const manifest = (await firstValidManifest(this.store, listed))?.manifest;
      // Ignore a manifest that names another prefix. Its folder was moved within the bucket, so the keys in
      // the manifest still point to the old location.
      if (manifest?.topic.prefixes[0] === prefix) {
        const { topic, writtenMs, transactions } = manifest;
        transactionEnds.set(partition, { latestMs: transactions.latestMs, open: transactions.open });
        partitionCount = Math.max(partitionCount, topic.partitionCount);
        if (writtenMs > (latest?.writtenMs ?? -1)) latest = { topic, writtenMs };
      }
      return encodeUtf8(listed[0]?.key ?? '');
    });
    return latest && { ...latest, prefix, partitionCount, transactionEnds, fingerprint: crc32cOfParts(keys) };
  }
}
