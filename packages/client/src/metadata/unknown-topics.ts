// Reports topics that a consumer requests by name, but that do not exist, probably because of a typo. Each
// topic is reported once, after `unknown.topic.timeout.ms`. The consumer keeps waiting and reads the topic
// once it is created.
import { TidemarkError } from '@tidemark/core';
import type { ClusterMetadata } from './cluster-metadata.ts';

export interface UnknownTopicsOptions {
  readonly metadata: Pick<ClusterMetadata, 'waitForTopic'>;
  /** Timeout of one lookup, which is repeated until a broker responds. */
  readonly requestTimeoutMs: number;
  readonly reportError: (error: TidemarkError) => void;
}

export class UnknownTopics {
  readonly #options: UnknownTopicsOptions;
  #wanted: ReadonlySet<string> = new Set();

  constructor(options: UnknownTopicsOptions) {
    this.#options = options;
  }

  /** Replaces the requested topics. Patterns are ignored, since they may match nothing. */
  want(topics: readonly string[] | RegExp): void {
    const wanted = new Set(topics instanceof RegExp ? [] : topics);
    this.#wanted = wanted;
    for (const name of wanted) void this.#check(name, wanted);
  }

  async #check(name: string, wanted: ReadonlySet<string>): Promise<void> {
    const { metadata, requestTimeoutMs, reportError } = this.#options;
    while (this.#wanted === wanted) {
      try {
        await metadata.waitForTopic(name, requestTimeoutMs);
        return;
      } catch (error) {
        if (!(error instanceof TidemarkError)) throw error;
        if (this.#wanted !== wanted) return;
        if (error.error === 'UNKNOWN_TOPIC_OR_PARTITION') reportError(error);
        // Other errors are reported when the topic is read. Without a response from a broker, try again.
        if (error.error !== 'REQUEST_TIMED_OUT' && error.error !== 'NETWORK_EXCEPTION') return;
      }
    }
  }
}
