// Finds out that a topic was deleted, also if another one has its name now. The client's metadata is no proof of that, because a broker that lags
// lacks a new topic or describes its predecessor. So a broker that has just caught up with the quorum must confirm it.
import { TidemarkError } from '@tidemark/core';
import { clusterService, errorFromDetail } from '@tidemark/grpc';
import type { Wiring } from '../settings/client-settings.ts';

const CONFIRM_TIMEOUT_MS = 5_000;
const MAX_REMEMBERED = 1_000;

export class DeletedTopics {
  readonly #wiring: Pick<Wiring, 'connections' | 'metadata'>;
  /** By topic ID, the oldest first. */
  readonly #deleted = new Set<string>();
  readonly #checking = new Set<string>();

  constructor(wiring: Pick<Wiring, 'connections' | 'metadata'>) {
    this.#wiring = wiring;
  }

  /** Whether the deletion is confirmed. If the metadata only suggests it, asks a broker, so that a later call knows. */
  has({ topic, topicId }: { readonly topic: string; readonly topicId: string }): boolean {
    if (this.#wiring.metadata.topic(topic)?.id === topicId) {
      // A restore or a start from older volumes brings a topic back with its ID.
      this.#deleted.delete(topicId);
      return false;
    }
    if (this.#deleted.has(topicId)) return true;
    if (!this.#checking.has(topicId)) {
      this.#checking.add(topicId);
      void this.#check(topic, topicId).finally(() => this.#checking.delete(topicId));
    }
    return false;
  }

  async #check(name: string, topicId: string): Promise<void> {
    const { connections, metadata } = this.#wiring;
    const options = { timeoutMs: CONFIRM_TIMEOUT_MS };
    try {
      const broker = connections.channel(metadata.anyAddress());
      const caughtUp = await broker.unary(clusterService.DescribeCluster, options, options);
      if (errorFromDetail(caughtUp.error) !== undefined) return;
      const request = { topics: [{ name }], skipTopicCreation: true };
      const { topics, metadataOffset } = await broker.unary(clusterService.GetMetadata, request, options);
      // The address may lead to another broker this time.
      if (metadataOffset < caughtUp.metadataOffset) return;
      const error = errorFromDetail(topics[0]!.error)?.error;
      if (error === undefined ? topics[0]!.topicId === topicId : error !== 'UNKNOWN_TOPIC_OR_PARTITION')
        return;
      this.#deleted.add(topicId);
      const [oldest] = this.#deleted;
      if (this.#deleted.size > MAX_REMEMBERED) this.#deleted.delete(oldest!);
    } catch (error) {
      // The next call of `has` tries again.
      if (!(error instanceof TidemarkError)) throw error;
    }
  }
}
