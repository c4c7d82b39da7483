// RecordService.ConsumeRecords: a client joins a group, receives records, acknowledges them and leaves.

import { defineStream, type StreamHandler } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { ConsumeJoinOutput, ConsumeRecordsRequestOutput } from '@tidemark/messages';
import { ConsumerGroupMember } from './consumer-group-member.ts';
import type { GatewayContext } from './context.ts';
import { Credit } from './credit.ts';
import { groupJoinOf } from './group-join.ts';
import type { GroupMember } from './group-member.ts';
import { Outbox, type Stream } from './outbox.ts';
import { ShareGroupMember } from './share-group-member.ts';
import { STREAM_BYTES } from './stream-slots.ts';
import { connectStream, shuttingDown } from './stream-connection.ts';

export const consumeRecords = defineStream({
  name: 'ConsumeRecords',
  open: (context: GatewayContext, stream: Stream): StreamHandler => new ConsumingClient(context, stream),
});

class ConsumingClient implements StreamHandler {
  readonly #context: GatewayContext;
  readonly #stream: Stream;
  readonly #outbox: Outbox;
  #member: GroupMember | undefined;
  #release: () => void = () => undefined;
  #ending: Promise<void> | undefined;

  constructor(context: GatewayContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
    this.#outbox = new Outbox(stream);
    stream.onMessage((message) => this.#receive(message));
    // A failed connection looks like a half-close at first.
    stream.onHalfClose(() => setImmediate(() => void this.#end()));
  }

  close(): void {
    void this.#leave(false);
  }

  /** The stream ends here, not by the caller. */
  async drain(): Promise<void> {
    await this.#end(shuttingDown());
    await new Promise(() => undefined);
  }

  #receive({ join, acknowledge }: ConsumeRecordsRequestOutput): void {
    if (this.#ending !== undefined) return;
    try {
      if (join !== null) this.#join(join);
      else if (this.#member === undefined) {
        throw new TidemarkError('INVALID_REQUEST', 'the first request has no `join`; join a group first');
      } else if (acknowledge !== null) this.#member.acknowledge(acknowledge);
    } catch (thrown) {
      if (!(thrown instanceof TidemarkError)) throw thrown;
      void this.#end(thrown);
    }
  }

  #join(request: ConsumeJoinOutput): void {
    if (this.#member !== undefined) {
      const text = 'this stream has joined a group before; open another stream for another group';
      throw new TidemarkError('INVALID_REQUEST', text);
    }
    const join = groupJoinOf(request);
    const { caller } = this.#stream;
    const { connection, release } = connectStream(this.#context, caller);
    this.#release = release;
    const brokerCount = Math.max(1, this.#context.gateway.brokerCount());
    const Member = join.isShared ? ShareGroupMember : ConsumerGroupMember;
    this.#member = new Member({
      join,
      caller,
      connection,
      outbox: this.#outbox,
      credit: new Credit(join.maxRecords),
      fetchBytes: Math.ceil(STREAM_BYTES / 2 / brokerCount),
      onEnd: (error) => void this.#end(error),
      onFatal: (thrown) => this.#stream.fail(thrown),
    });
  }

  /** Leaves the group and ends the stream, with an error that the client gets as its last message. */
  #end(error?: TidemarkError): Promise<void> {
    this.#ending ??= (async () => {
      await this.#leave(true);
      if (error !== undefined) this.#outbox.error(error);
      await this.#outbox.empty();
      if (!this.#stream.isOver) this.#stream.end();
    })();
    return this.#ending;
  }

  async #leave(isRegular: boolean): Promise<void> {
    const member = this.#member;
    this.#member = undefined;
    if (member === undefined) return;
    await member.leave(isRegular);
    this.#release();
  }
}
