// Enforces the limit of partitions per request and the limits of namespaces. Counts all topics of a request
// together, so that many small topics have the same limit as a large one (see KIP-599).

import { failure, type Failure } from '@tidemark/core';
import type { CommandContext } from '../commands/command.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import { partitionCountOf, topicsInNamespace } from '../namespaces/namespace-rules.ts';

/**
 * A command becomes one entry of the metadata log, whose size this limits. Kafka's controller has the same
 * limit. Brokers divide requests with several large topics into commands.
 */
const MAX_PARTITIONS_PER_REQUEST = 10_000;

export class PartitionQuota {
  readonly #image: MetadataImage;
  /** Map from namespace to its number of partitions, including those accepted so far in this request. */
  readonly #ofNamespaces = new Map<string, number>();
  #taken = 0;

  constructor({ image }: CommandContext) {
    this.#image = image;
  }

  /** Returns an error if `count` more partitions would exceed a limit. */
  checkLimit(topic: string, count: number): Failure | undefined {
    const taken = this.#taken + count;
    if (taken > MAX_PARTITIONS_PER_REQUEST) {
      return failure(
        'POLICY_VIOLATION',
        `The request would create ${taken} partitions, above the limit of ${MAX_PARTITIONS_PER_REQUEST} per request. Create fewer, and add the rest with another request.`,
      );
    }
    const namespace = this.#image.namespaceOf(topic);
    if (namespace !== undefined) {
      const {
        name,
        limits: { maxPartitions = Infinity },
      } = namespace;
      const total = this.#countIn(name) + count;
      if (total > maxPartitions) {
        return failure(
          'POLICY_VIOLATION',
          `Namespace ${name} would have ${total} partitions, above its limit of ${maxPartitions}. Delete a topic, or raise --max-partitions of the namespace.`,
        );
      }
    }
    return undefined;
  }

  /** Counts partitions that were accepted by `checkLimit`. */
  charge(topic: string, count: number): void {
    this.#taken += count;
    const name = this.#image.namespaceOf(topic)?.name;
    if (name !== undefined) this.#ofNamespaces.set(name, this.#countIn(name) + count);
  }

  #countIn(namespace: string): number {
    const count =
      this.#ofNamespaces.get(namespace) ?? partitionCountOf(topicsInNamespace(this.#image, namespace));
    this.#ofNamespaces.set(namespace, count);
    return count;
  }
}
