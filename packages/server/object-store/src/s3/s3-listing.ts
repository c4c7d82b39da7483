// Parses the response to ListObjectsV2. Callers draw conclusions from absent keys, so a doubtful response is
// an error and not an empty page.

import type { ObjectPage } from '@tidemark/core';
import { isValidFolder, isValidKey } from '../store-calls.ts';
import { childrenOf, textAt, xmlRoot } from '../xml.ts';

/**
 * Parses one page of a listing and removes `prefix` from all names. Skips names that are not valid
 * `ObjectStore` keys or folders, such as the folder markers of other programs.
 */
export function parseListing(body: Buffer, prefix: string, folder: string): ObjectPage {
  const root = xmlRoot(body);
  if (root?.name !== 'ListBucketResult')
    throw new Error('the response is not a listing; check remote.log.storage.s3.endpoint and .path.style');
  const relative = (name: string): string => {
    if (!name.startsWith(prefix + folder)) throw new Error('the listing has a name outside the folder');
    return name.slice(prefix.length);
  };
  const next = textAt(root, 'IsTruncated') === 'true' ? textAt(root, 'NextContinuationToken') : undefined;
  if (next === '')
    throw new Error('the listing has no continuation token; the store must support ListObjectsV2');
  const objects = childrenOf(root, 'Contents').map((entry) => {
    const size = textAt(entry, 'Size');
    if (!/^\d{1,15}$/.test(size)) throw new Error('the listing has an object without a valid size');
    return { key: relative(textAt(entry, 'Key')), sizeBytes: Number(size) };
  });
  const folders = childrenOf(root, 'CommonPrefixes').map((entry) => relative(textAt(entry, 'Prefix')));
  return {
    objects: objects.filter(({ key }) => isValidKey(key)),
    folders: folders.filter((name) => name !== folder && isValidFolder(name)),
    next,
  };
}
