// What the objects in the bucket contain. Records are found by their values, so neither the production reader
// nor an index is trusted.

import { decodeObject, type Extent, manifestCodec, pageCodec } from '@tidemark/tiering';
import type { SimBucket } from '../ports/sim-bucket.ts';

/** The value of each record is unique in a run. */
export const valueOf = (id: number): string => `<record ${id}>`;
const VALUE = /<record \d+>/g;

export const prefixOf = (key: string): string => `${key.split('/', 3).join('/')}/`;
export const partitionFolderOf = (key: string): string => `${key.split('/', 4).join('/')}/`;
export const isMarker = (key: string): boolean => key.includes('/commits/');
export const isConflictMarker = (key: string): boolean => key.endsWith('/commits/conflict');

export class BucketContents {
  readonly bucket: SimBucket;
  /** These maps also keep deleted objects. */
  readonly #values = new Map<string, readonly string[]>();
  readonly #segments = new Map<string, Set<string>>();
  readonly #extents = new Map<string, readonly Extent[]>();
  readonly #borrowedPrefixes = new Map<string, readonly string[]>();

  constructor(bucket: SimBucket) {
    this.bucket = bucket;
  }

  /** Call it after each PUT. */
  stored(key: string): void {
    const bytes = this.bucket.get(key)!;
    if (key.includes('/manifests/')) {
      const { extents, topic } = decodeObject(manifestCodec, bytes);
      this.#extents.set(key, extents);
      this.#borrowedPrefixes.set(key, topic.borrowedPrefixes);
    }
    if (key.includes('/pages/')) this.#extents.set(key, decodeObject(pageCodec, bytes));
    if (!key.includes('/segments/')) return;
    const values = Buffer.from(bytes).toString('latin1').match(VALUE) ?? [];
    this.#values.set(key, values);
    for (const value of values) this.#segments.set(value, (this.#segments.get(value) ?? new Set()).add(key));
  }

  exists(key: string): boolean {
    return this.bucket.get(key) !== undefined;
  }

  /** Whether the object is a manifest of a topic that was restored from `prefix` under the same name. */
  isManifestOfCopy(key: string, prefix: string): boolean {
    const hasSameName = key.split('/')[1] === prefix.split('/')[1];
    return hasSameName && this.#borrowedPrefixes.get(key)?.includes(prefix) === true;
  }

  /** Empty unless the object is a segment. */
  valuesIn(key: string): readonly string[] {
    return this.#values.get(key) ?? [];
  }

  /** Whether any segment has the value, listed or not. */
  hasCopy(value: string): boolean {
    return [...(this.#segments.get(value) ?? [])].some((key) => this.exists(key));
  }

  /** A manifest or page, and everything that it lists at any level. */
  treeOf(key: string | undefined): readonly string[] {
    if (key === undefined) return [];
    return [key, ...(this.#extents.get(key) ?? []).flatMap((each) => this.treeOf(each.key))];
  }

  /**
   * The objects that a reader needs for the value, from the manifest to the segment. Undefined if the
   * manifest does not lead to it.
   */
  pathTo(value: string, key: string | undefined): readonly string[] | undefined {
    if (key === undefined) return undefined;
    if (this.#segments.get(value)?.has(key) === true) return [key];
    for (const extent of this.#extents.get(key) ?? []) {
      const rest = this.pathTo(value, extent.key);
      if (rest !== undefined) return [key, ...rest];
    }
    return undefined;
  }
}
