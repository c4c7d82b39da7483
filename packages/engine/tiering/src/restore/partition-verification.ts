// Downloads all uploaded records of a partition, and checks them against their CRCs. Contract: it uses no
// cache, and keeps one download in memory.

import type { ObjectStore } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { indexCodec, type Extent } from '../format/object-formats.ts';
import { downloadBlock } from '../read/block-cache.ts';
import { downloadDecoded } from '../read/checked-download.ts';
import { firstValidManifest, isLost, listManifests } from '../read/stored-manifests.ts';
import { checkExtents } from './partition-inspection.ts';

const DOWNLOAD_BYTES = 4 * 1024 * 1024;

/** Yields a text for each missing or damaged object of the newest manifest. Rejects with ObjectStoreError. */
export async function* findDamagedObjects(
  store: ObjectStore,
  prefix: string,
  partition: number,
): AsyncGenerator<string> {
  const newest = async () =>
    (await firstValidManifest(store, await listManifests(store, prefix, partition)))?.manifest;
  let manifest = await newest();
  const endOffset = manifest?.endOffset ?? 0;
  let [checkedOffset, suspectKey] = [0, ''];
  while (manifest !== undefined) {
    const { extents } = manifest;
    manifest = undefined;
    for await (const { extent, isIntact } of checkExtents(store, extents)) {
      if (extent.baseOffset >= endOffset) return;
      if (extent.endOffset <= checkedOffset || (isIntact && extent.level > 0)) continue;
      if (!isIntact || !(await isSegmentIntact(store, extent))) {
        // Retention may have deleted the object since the manifest was read. It is lost only if the newest
        // manifest still has it.
        if (extent.key !== suspectKey) manifest = await newest();
        suspectKey = extent.key;
        if (manifest !== undefined) break;
        yield `${extent.key}, with offsets ${extent.baseOffset} to ${extent.endOffset - 1}, is missing or damaged`;
      }
      checkedOffset = extent.endOffset;
    }
  }
}

async function isSegmentIntact(store: ObjectStore, { key, sizeBytes, indexBytes }: Extent): Promise<boolean> {
  try {
    let download: { readonly position: number; readonly bytes: Uint8Array } = {
      position: 0,
      bytes: new Uint8Array(0),
    };
    for (const block of await downloadDecoded(store, indexCodec, key, sizeBytes, indexBytes)) {
      const { position } = block;
      if (position < download.position || position + block.sizeBytes > sizeBytes) return false;
      if (position + block.sizeBytes > download.position + download.bytes.length) {
        const length = Math.max(block.sizeBytes, Math.min(DOWNLOAD_BYTES, sizeBytes - position));
        download = { position, bytes: await store.get(key, position, length) };
      }
      // Only further downloads of the block can show whether it is damaged in the store.
      if (crc32c(download.bytes.subarray(position - download.position), 0, block.sizeBytes) !== block.crc)
        await downloadBlock(store, { ...block, key });
    }
    return true;
  } catch (cause) {
    if (isLost(cause)) return false;
    throw cause;
  }
}
