// RecordService.ConsumeRecords: a client joins a group, receives records, acknowledges them and leaves.

import { defineStream, type StreamHandler } from '@tidemark/api';
import { TidemarkError } from '@tidemark/core';
import type { ConsumeJoinOutput, ConsumeRecordsRequestOutput } from '@tidemark/messages';
import { ConsumerGroupMember } from './consumer-group-member.ts';
import type { GatewayContext } from './context.ts';
import { FlowControlCredit } from './flow-control-credit.ts';
import { parseGroupJoin } from './group-join.ts';
import type { GroupMember } from './group-member.ts';
import { Outbox, type ConsumeStream } from './outbox.ts';
import { ShareGroupMember } from './share-group-member.ts';
import { connectCaller, fetchBytesPerBroker, shuttingDownError } from './caller-connection.ts';

export const consumeRecords = defineStream({
  name: 'ConsumeRecords',
  open: (context: GatewayContext, stream: ConsumeStream): StreamHandler =>
    new ConsumingClient(context, stream),
});

class ConsumingClient implements StreamHandler {
  readonly #context: GatewayContext;
  readonly #stream: ConsumeStream;
  readonly #outbox: Outbox;
  #member: GroupMember | undefined;
  #release: () => void = () => undefined;
  #ending: Promise<void> | undefined;
  #isPeek = false;

  constructor(context: GatewayContext, stream: ConsumeStream) {
    this.#context = context;
    this.#stream = stream;
    this.#outbox = new Outbox(stream);
    stream.onMessage((message) => this.#receive(message));
    // A failed connection looks like a half-close at first.
    stream.onHalfClose(() => {
      if (!this.#isPeek) context.clock.setTimer(0, () => void this.#end());
    });
  }

  close(): void {
    void this.#leave(false);
  }

  /** The stream ends here, not by the caller. */
  async drain(): Promise<void> {
    await this.#end(shuttingDownError());
    await new Promise(() => undefined);
  }

  #receive({ join, acknowledge }: ConsumeRecordsRequestOutput): void {
    if (this.#ending !== undefined) return;
    try {
      if (join !== null) this.#join(join);
      else if (this.#member === undefined) {
        throw new TidemarkError('INVALID_REQUEST', 'the first request has no `join`; join a group first');
      } else if (this.#isPeek) {
        throw new TidemarkError(
          'INVALID_REQUEST',
          'records of join.peek cannot be acknowledged; join without it',
        );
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
    const join = parseGroupJoin(request);
    const { caller } = this.#stream;
    const { connection, release } = connectCaller(this.#context, caller);
    this.#release = release;
    this.#isPeek = join.isPeek;
    caller.connection?.addGroup(join.groupId);
    const Member = join.isShared ? ShareGroupMember : ConsumerGroupMember;
    this.#member = new Member({
      join,
      caller,
      connection,
      outbox: this.#outbox,
      credit: new FlowControlCredit(join.maxRecords, () => {
        if (join.isPeek) void this.#end();
      }),
      fetchBytes: fetchBytesPerBroker(this.#context),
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
      if (!this.#stream.isClosed) this.#stream.end();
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
