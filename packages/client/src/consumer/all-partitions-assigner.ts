// Assigns all partitions of some topics to one consumer and follows topic changes. New partitions are read
// from their start.
//
// Contract: the consumer manages the positions. If a topic disappears briefly because a broker lags behind,
// it resumes at its old position. A topic that was deleted and recreated is read from its start.
import type { TidemarkError } from '@tidemark/core';
import type { TopicInfo, TopicPartition } from '../metadata/cluster-info.ts';
import type { ClusterMetadata } from '../metadata/cluster-metadata.ts';
import type { OffsetSpec } from '../metadata/offset-lookup.ts';
import { topicPattern, topicsMatching } from '../metadata/topic-pattern.ts';
import { UnauthorizedTopics } from '../metadata/unauthorized-topics.ts';

export interface AssignAllOptions {
  /**
   * Start position of a partition. If absent or undefined, `auto.offset.reset` applies, and new partitions
   * are read from their start.
   */
  readonly position?: ((at: TopicPartition) => OffsetSpec | undefined) | undefined;
  /** Called when partitions were added or removed, including the initial ones. Errors go to `onError`. */
  readonly onChange?: ((change: AssignmentChange) => void) | undefined;
}

export interface AssignmentChange {
  readonly added: readonly TopicPartition[];
  readonly removed: readonly TopicPartition[];
}

export interface AllPartitionsAssignerOptions extends AssignAllOptions {
  readonly wanted: readonly string[] | RegExp;
  readonly directory: Pick<
    ClusterMetadata,
    'topics' | 'topic' | 'topicError' | 'track' | 'keepTopics' | 'refreshed' | 'onChange' | 'watchTopics'
  >;
  readonly timeoutMs: number;
  readonly add: (at: TopicPartition, position: OffsetSpec | undefined) => void;
  /** Removes the partition and returns its position. */
  readonly remove: (at: TopicPartition) => OffsetSpec | undefined;
  readonly onError: (error: unknown) => void;
  /** Called if the client lacks the permission to describe a topic that was requested by name. */
  readonly onRefused: (error: TidemarkError) => void;
}

interface ReadTopic {
  readonly id: string;
  readonly count: number;
}

/** Number of missing topics whose positions are kept. Beyond that, the oldest is forgotten. */
const MAX_LEFT = 1_000;

export class AllPartitionsAssigner {
  readonly #options: AllPartitionsAssignerOptions;
  readonly #pattern: RegExp | undefined;
  readonly #unauthorized: UnauthorizedTopics;
  readonly #read = new Map<string, ReadTopic>();
  /** Positions in topics that are currently missing, by topic id. */
  readonly #left = new Map<string, readonly (OffsetSpec | undefined)[]>();
  readonly #stops: (() => void)[] = [];
  #hasBegun = false;
  #isClosed = false;

  constructor(options: AllPartitionsAssignerOptions) {
    this.#options = options;
    this.#pattern = topicPattern(options.wanted);
    this.#unauthorized = new UnauthorizedTopics(options.directory, options.onRefused);
  }

  /** Resolves when the current partitions are assigned. Rejects if no broker responds. */
  async begin(): Promise<void> {
    const { wanted, directory, timeoutMs } = this.#options;
    const which = this.#pattern === undefined ? 'tracked' : 'all';
    directory.track(wanted instanceof RegExp ? 'all' : wanted);
    if (!(wanted instanceof RegExp)) this.#stops.push(directory.keepTopics(() => wanted));
    await directory.refreshed(timeoutMs);
    if (this.#isClosed) return;
    this.#check();
    this.#hasBegun = true;
    this.#stops.push(
      directory.onChange(() => this.#check()),
      directory.watchTopics(which),
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#stops.splice(0)) stop();
  }

  #check(): void {
    const { wanted } = this.#options;
    if (!(wanted instanceof RegExp)) this.#unauthorized.check(wanted);
    const existing = new Map(this.#topics().map((topic) => [topic.name, topic]));
    const removed: TopicPartition[] = [];
    for (const [name, read] of [...this.#read]) {
      if (existing.get(name)?.id !== read.id) removed.push(...this.#remove(name, read));
    }
    const added: TopicPartition[] = [];
    for (const topic of existing.values()) added.push(...this.#add(topic));
    if (added.length + removed.length === 0) return;
    const { onChange, onError } = this.#options;
    try {
      onChange?.({ added, removed });
    } catch (error) {
      onError(error);
    }
  }

  #topics(): readonly TopicInfo[] {
    const { wanted, directory } = this.#options;
    if (this.#pattern === undefined) {
      const names = new Set(wanted as readonly string[]);
      return [...names].map((name) => directory.topic(name)).filter((topic) => topic !== undefined);
    }
    return topicsMatching(this.#pattern, directory.topics);
  }

  #add({ name: topic, id, partitions }: TopicInfo): TopicPartition[] {
    const { add, position } = this.#options;
    const from = this.#read.get(topic)?.count ?? 0;
    if (partitions.length <= from) return [];
    const before = this.#left.get(id);
    this.#left.delete(id);
    this.#read.set(topic, { id, count: partitions.length });
    return partitions.slice(from).map(({ partition }) => {
      const at = { topic, partition };
      add(at, before?.[partition] ?? position?.(at) ?? (this.#hasBegun ? 'start' : undefined));
      return at;
    });
  }

  #remove(topic: string, { id, count }: ReadTopic): TopicPartition[] {
    this.#read.delete(topic);
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    this.#left.set(
      id,
      partitions.map((at) => this.#options.remove(at)),
    );
    if (this.#left.size > MAX_LEFT) this.#left.delete(this.#left.keys().next().value!);
    return partitions;
  }
}
