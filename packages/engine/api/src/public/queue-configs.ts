// What the gateway needs to know about the settings and the history of a queue.

import { groupConfigOf, topicConfigOf, type GroupConfig, type TopicConfig } from '@tidemark/config';
import { changedTopics, effectiveConfig } from '@tidemark/controller';
import type { NodeContext } from '../node-context.ts';

/** Returns the settings of a queue's topic and group. A missing queue has the defaults. */
export function queueConfigs(
  { config, metadata: { image } }: Pick<NodeContext, 'config' | 'metadata'>,
  queue: string,
): { readonly topic: TopicConfig; readonly group: GroupConfig } {
  const defaults = effectiveConfig(image, config);
  return {
    topic: topicConfigOf(defaults, image.topicConfigs(queue)),
    group: groupConfigOf(defaults, image.groupConfigs(queue)),
  };
}

/** Remembers when this broker last saw a queue get more partitions. It keeps one entry at most per queue. */
export class QueueGrowth {
  readonly #clock: NodeContext['clock'];
  readonly #grownMs = new Map<string, number>();

  constructor({ clock, metadata }: Pick<NodeContext, 'clock' | 'metadata'>) {
    this.#clock = clock;
    metadata.onImage((image, previous) => {
      for (const { before, after } of changedTopics(image, previous)) {
        if (before === undefined) continue;
        if (after === undefined) this.#grownMs.delete(before.name);
        else if (after.partitions.length > before.partitions.length && image.queue(after.name) !== undefined)
          this.#grownMs.set(after.name, clock.monotonicMs());
      }
    });
  }

  hasGrownWithin(queue: string, durationMs: number): boolean {
    return this.#clock.monotonicMs() - (this.#grownMs.get(queue) ?? -Infinity) <= durationMs;
  }
}
