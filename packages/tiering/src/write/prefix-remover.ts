// Deletes the objects of topics that were deleted or are no longer tiered. Contract: the controller keeps a prefix until it has stayed empty
// for `remote.log.cleanup.delay.ms`, so neither an outage, a restart nor a late upload leaves objects behind.

import { isFailure, TidemarkError, type BrokerId } from '@tidemark/core';
import { parseObjectKey } from '../format/object-keys.ts';
import { deleteObjects, listPages } from '../store-listing.ts';
import type { ControllerClient } from './remote-commits.ts';
import type { WriterContext } from './writer-context.ts';

export class PrefixRemover {
  readonly #context: WriterContext;
  readonly #self: BrokerId;
  readonly #controller: ControllerClient;
  /** When to look at each emptied prefix again, on the monotonic clock. */
  readonly #recheckMs = new Map<string, number>();
  /** When the latest attempt began, for each prefix whose attempt has not succeeded. */
  readonly #attemptedMs = new Map<string, number>();

  constructor(context: WriterContext, self: BrokerId, controller: ControllerClient) {
    this.#context = context;
    this.#self = self;
    this.#controller = controller;
  }

  /** The active broker with the lowest ID does the work. It does no harm if two brokers do. */
  isDue(nowMs: number): boolean {
    const image = this.#context.image();
    if (image.brokers().find(({ id }) => image.isActive(id))?.id === this.#self)
      return this.#duePrefixes(nowMs).length > 0;
    this.#recheckMs.clear();
    this.#attemptedMs.clear();
    return false;
  }

  /** Rejects with ObjectStoreError or TidemarkError. */
  async run(): Promise<void> {
    const { clock, settings } = this.#context;
    // A failure ends the run. Failed prefixes go last, so that locked objects of one topic do not keep those of others.
    const turnOf = (prefix: string): number => this.#attemptedMs.get(prefix) ?? -1;
    const due = this.#duePrefixes(clock.monotonicMs()).toSorted((one, other) => turnOf(one) - turnOf(other));
    for (const prefix of due) {
      this.#attemptedMs.set(prefix, clock.monotonicMs());
      const count = await this.#empty(prefix);
      this.#attemptedMs.delete(prefix);
      if (count > 0 || !this.#recheckMs.has(prefix)) {
        this.#recheckMs.set(prefix, clock.monotonicMs() + settings.cleanupDelayMs);
        continue;
      }
      const response = await this.#controller.submit(
        { type: 'forgetRetiredPrefix', prefix },
        settings.requestTimeoutMs,
      );
      if (isFailure(response)) throw TidemarkError.from(response);
      this.#recheckMs.delete(prefix);
    }
  }

  #duePrefixes(nowMs: number): readonly string[] {
    return this.#context
      .image()
      .retiredPrefixes()
      .filter((prefix) => (this.#recheckMs.get(prefix) ?? nowMs) <= nowMs);
  }

  /** Resolves with the number of deleted objects. */
  async #empty(folder: string): Promise<number> {
    const { store } = this.#context;
    const children: string[] = [];
    let count = 0;
    for await (const { objects, folders } of listPages(store, folder)) {
      const keys = objects.map(({ key }) => key).filter((key) => parseObjectKey(key) !== undefined);
      await deleteObjects(store, keys);
      count += keys.length;
      children.push(...folders);
    }
    // Manifests come first, so that a restore does not find one without its segments.
    for (const child of children.sort()) count += await this.#empty(child);
    return count;
  }
}
