// Tells damage in the store from damage in transit. Callers give up records, fall back to an older manifest
// or raise an alarm because of a damaged object, so one bad download must not be enough for that verdict.

import { MalformedRecord, type FieldCodec } from '@tidemark/codec';
import { ObjectStoreError, type ObjectStore } from '@tidemark/core';
import { crc32c } from '@tidemark/record';
import { decodeObject } from '../format/object-formats.ts';
import { DamagedObjectError } from './read-errors.ts';

/** How often an object that fails its check is downloaded before the request fails. */
const MAX_DOWNLOADS = 4;

/**
 * Repeats `download` until `check` accepts its bytes, and resolves with the result of `check`, which must
 * throw MalformedRecord for wrong bytes.
 *
 * Rejects with DamagedObjectError only if two downloads have the same wrong bytes, because damage in transit
 * differs each time. If all downloads are wrong in different ways, it rejects as for an outage of the store.
 */
export async function downloadChecked<T>(
  key: string,
  download: () => Promise<Uint8Array>,
  check: (bytes: Uint8Array) => T,
): Promise<T> {
  const wrongCrcs: number[] = [];
  while (wrongCrcs.length < MAX_DOWNLOADS) {
    const bytes = await download();
    try {
      return check(bytes);
    } catch (cause) {
      if (!(cause instanceof MalformedRecord)) throw cause;
      const crc = crc32c(bytes);
      if (wrongCrcs.includes(crc)) throw new DamagedObjectError(key, cause);
      wrongCrcs.push(crc);
    }
  }
  const text = `${MAX_DOWNLOADS} downloads were damaged, each in another way; check the network and the store`;
  throw new ObjectStoreError('unavailable', 'get', key, text);
}

/** Downloads and decodes `length` bytes of an object from `position`. Rejects like `downloadChecked`. */
export const downloadDecoded = <T>(
  store: ObjectStore,
  codec: FieldCodec<T>,
  key: string,
  position: number,
  length: number,
): Promise<T> =>
  downloadChecked(
    key,
    () => store.get(key, position, length),
    (bytes) => decodeObject(codec, bytes),
  );
