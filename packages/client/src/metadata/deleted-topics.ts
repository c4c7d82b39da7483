// Detects that a topic was deleted, even if a new topic has taken its name. The client's metadata does not
// prove a deletion, because a lagging broker may not know a new topic yet or may still describe its
// predecessor. A broker that has just caught up with the controller quorum must therefore confirm the
// deletion.
import { TidemarkError } from '@tidemark/core';
import { clusterService, errorFromDetail } from '@tidemark/grpc';
import type { Wiring } from '../settings/client-settings.ts';

const CONFIRM_TIMEOUT_MS = 5_000;
const MAX_REMEMBERED = 1_000;

export class DeletedTopics {
  readonly #wiring: Pick<Wiring, 'connections' | 'metadata'>;
  /** The IDs of topics whose deletion is confirmed, oldest first. */
  readonly #deleted = new Set<string>();
  readonly #checking = new Set<string>();

  constructor(wiring: Pick<Wiring, 'connections' | 'metadata'>) {
    this.#wiring = wiring;
  }

  /**
   * Whether the topic's deletion is confirmed. If the metadata only suggests a deletion, this method returns
   * false and starts a background check, whose result a later call returns.
   */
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
      // The second request may have reached a different, lagging broker behind the same address.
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
