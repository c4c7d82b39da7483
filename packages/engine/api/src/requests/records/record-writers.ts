// What the calls and streams that produce plain records share on one broker.

import { invariant } from '@tidemark/core';
import type { BrokerContext } from '../../node-context.ts';
import { LeaderRouter, type OpenForwardStream } from './leader-router.ts';
import { PartitionWriter, type PartitionWriterOptions } from './partition-writer.ts';
import { ProducerPool } from './producer-pool.ts';

export interface RecordsContext extends BrokerContext {
  readonly recordWriters: RecordWriters;
}

export class RecordWriters {
  readonly router: LeaderRouter;
  readonly producers = new ProducerPool();
  /**
   * The writers that unary calls share, keyed by partition, `acks` and client. A writer is removed as soon as
   * it has no records.
   */
  readonly #shared = new Map<string, PartitionWriter>();

  constructor(context: BrokerContext, open: OpenForwardStream) {
    this.router = new LeaderRouter(context, open);
  }

  /**
   * Returns the writer that the client's unary calls share for this partition and `acks`. The caller must add
   * records synchronously, because idle writers are removed.
   */
  shared(
    context: RecordsContext,
    {
      caller,
      acks,
      topic,
      partition,
    }: Pick<PartitionWriterOptions, 'acks' | 'caller' | 'partition' | 'topic'>,
  ): PartitionWriter {
    const { principal, host, clientId } = caller;
    const key = `${topic.id} ${partition} ${acks} ${host} ${principal.length} ${principal}${clientId}`;
    let writer = this.#shared.get(key);
    if (writer === undefined) {
      const onIdle = (): void => {
        invariant(this.#shared.get(key) === writer, 'a writer that was removed gets no more records');
        this.#shared.delete(key);
      };
      writer = new PartitionWriter(context, { caller, acks, topic, partition, isShared: true, onIdle });
      this.#shared.set(key, writer);
    }
    return writer;
  }
}
