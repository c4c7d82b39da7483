// The objects that the committed manifest of a led partition lists, but that the store does not have, or not
// intact.

import type { Partition } from '@tidemark/replica';
import type { OffsetRange } from '../format/object-keys.ts';
import { Incident } from './incident.ts';
import type { Leadership } from './leadership.ts';

/** A segment, a page or the manifest, with the offsets that readers need it for. */
export interface MissingObject extends OffsetRange {
  readonly key: string;
  /** The object exists, but does not match its CRC. */
  readonly isDamaged?: boolean;
}

/**
 * Returns advice for the operator about a lost object that ends at `endOffset`. The advice never deletes
 * records that are still on the disk.
 */
export function lossRemedy({ log, topic, index }: Partition, endOffset: number): string {
  const before = Math.min(endOffset, log.localCompleteFrom);
  const check = 'Check that all brokers use the same store.';
  if (before <= log.logStartOffset)
    return `${check} The records are still on the disks, and stay there until they are uploaded again.`;
  return `${check} Put the object back from a backup or an earlier version in the bucket. If it is lost, save what you can read, and delete the records of partition ${index} of ${topic} before offset ${before}. That deletes offsets ${log.logStartOffset} to ${before - 1} for good.`;
}

const notFound = ({ key, isDamaged }: MissingObject): string =>
  `${key} ${isDamaged === true ? 'is damaged' : 'was not found'}.`;

export class MissingObjects {
  readonly #leadership: Leadership;
  readonly #incident: Incident;
  #objects = new Map<string, MissingObject>();

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#incident = new Incident(leadership.context, 'checking the object store');
  }

  get count(): number {
    return this.#needed().length;
  }

  /**
   * Describes the missing objects. The problem stays for a while after the last object was replaced, because
   * whatever deleted it may do so again.
   */
  get problem(): string | undefined {
    const [first] = this.#needed();
    if (first !== undefined)
      return `${notFound(first)} ${lossRemedy(this.#leadership.partition, first.endOffset)}`;
    const { recent } = this.#incident;
    return recent && `${recent} That was within the last hour, and no object is missing any more.`;
  }

  /**
   * The missing objects that can be uploaded again. The manifest is always among them, because the cache may
   * have it.
   */
  replaceable(): readonly MissingObject[] {
    const { manifest } = this.#leadership.state;
    return this.#needed().filter((each) => each.key === manifest?.key || this.isOnDisk(each));
  }

  /** Whether the disk has all records of the object, and the topic may upload them. */
  isOnDisk({ baseOffset }: MissingObject): boolean {
    const { partition, state, tiering } = this.#leadership;
    return (
      !tiering.isCopyDisabled && partition.log.localCompleteFrom <= Math.max(baseOffset, state.startOffset)
    );
  }

  add(object: MissingObject): void {
    if (this.#objects.size === 0) this.#incident.report(notFound(object));
    this.#objects.set(object.key, object);
  }

  /** Replaces the known missing objects with the result of a complete check of the manifest. */
  found(objects: readonly MissingObject[]): void {
    if (objects.length > 0) this.#incident.report(notFound(objects[0]!));
    this.#objects = new Map(objects.map((each) => [each.key, each]));
  }

  /** Called with the keys that a commit no longer lists. */
  dropped(keys: readonly string[]): void {
    for (const key of keys) this.#objects.delete(key);
  }

  #needed(): readonly MissingObject[] {
    const { manifest, startOffset } = this.#leadership.state;
    return [...this.#objects.values()].filter(
      ({ key, endOffset }) => endOffset > startOffset || key === manifest?.key,
    );
  }
}
