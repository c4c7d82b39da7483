// Reports topics that the consumer requests by name, but may not describe. Without metadata, there are no
// partitions to report the error. Each topic is reported once, and again if access is revoked after it was
// granted.
import { TidemarkError } from '@tidemark/core';
import type { ErrorName } from '@tidemark/core';
import type { ClusterMetadata } from './cluster-metadata.ts';

export class UnauthorizedTopics {
  readonly #metadata: Pick<ClusterMetadata, 'topicError'>;
  readonly #onRefused: (error: TidemarkError) => void;
  readonly #reported = new Map<string, ErrorName>();

  constructor(metadata: Pick<ClusterMetadata, 'topicError'>, onRefused: (error: TidemarkError) => void) {
    this.#metadata = metadata;
    this.#onRefused = onRefused;
  }

  /** Call this when the metadata has changed. */
  check(names: Iterable<string>): void {
    for (const name of names) {
      const cause = this.#metadata.topicError(name);
      if (cause === undefined) this.#reported.delete(name);
      else if (this.#reported.get(name) !== cause.error) {
        this.#reported.set(name, cause.error);
        this.#onRefused(new TidemarkError(cause.error, `${name}: ${cause.detail}`, { cause }));
      }
    }
  }
}
