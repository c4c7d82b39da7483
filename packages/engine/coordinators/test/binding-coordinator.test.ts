// The steps of a change of bindings, against a real controller. The test decides what the leaders and the
// group report.
import { expect } from 'chai';
import { encodeMetadataRecord, type ControllerCommand } from '@tidemark/controller';
import { BindingCoordinator } from '@tidemark/coordinators';
import { failure, type Failure } from '@tidemark/core';
import { ManualClock } from '../../../foundation/async/test/manual-clock.ts';
import { TestCluster } from '../../../state-machines/controller/test/cluster.ts';
import { SELF } from '../../replica/test/replica-node.ts';

const PRUNE_ROUND_MS = 120_000;

const keys = (count: number): string[] => Array.from({ length: count }, (_, at) => `key-${at}`);

class BoundTopic {
  readonly clock = new ManualClock();
  readonly cluster = TestCluster.withBrokers(1);
  /** The size of the metadata records of each command. */
  readonly commandBytes: number[] = [];
  readonly #coordinator: BindingCoordinator;
  logStartOffset = 0;
  logEndOffset = 0;
  committedOffset: number | undefined;
  leaderError: Failure | undefined;
  /** Further commands time out. */
  maxCommands = Infinity;

  constructor(partitionCount = 1) {
    const { clock, cluster } = this;
    cluster.create({ name: 'orders', partitionCount });
    const all = (value: number): number[] => Array.from({ length: partitionCount }, () => value);
    this.#coordinator = new BindingCoordinator({
      self: SELF,
      clock,
      metadata: {
        get image() {
          return cluster.image;
        },
        readBarrier: () => Promise.resolve({ ok: true }),
        submit: (command: ControllerCommand) => Promise.resolve(this.#run(command)),
      } as never,
      groups: {
        describe: () => ({ ok: true, group: { type: 'consumer', members: [] } }),
        fetchOffsets: () => ({
          ok: true,
          offsets:
            this.committedOffset === undefined
              ? []
              : [{ partition: 0, committed: { offset: this.committedOffset } }],
        }),
      } as never,
      positions: {
        rangeOf: () =>
          Promise.resolve(
            this.leaderError ?? {
              logStartOffsets: all(this.logStartOffset),
              end: { leaderEpochs: all(0), offsets: all(this.logEndOffset) },
            },
          ),
      },
      onError: (cause) => expect.fail(String(cause)),
    });
  }

  /** As `KEY FROM-UNTIL`. */
  get stored(): readonly string[] {
    const { image } = this.cluster;
    const bindings = image.bindings(image.topicByName('orders')!.id)?.get('billing')?.values() ?? [];
    return [...bindings]
      .map(({ expression, from, until }) => `${expression} ${from?.offsets[0]}-${until?.offsets[0] ?? ''}`)
      .sort();
  }

  /** Appends ten records afterwards. */
  async alter(
    operation: 'add' | 'remove',
    requestId: string,
    expressions: readonly string[],
  ): Promise<boolean | string> {
    const bindings = expressions.map((expression) => ({ type: 'direct', expression }) as const);
    const change = { operation, groupId: 'billing', topic: 'orders', bindings, requestId };
    const outcome = await this.#coordinator.alter(change, { isClosed: false });
    this.logEndOffset += 10;
    return typeof outcome === 'boolean' ? outcome : outcome.error;
  }

  #run(command: ControllerCommand): object {
    if (this.commandBytes.length >= this.maxCommands) return failure('REQUEST_TIMED_OUT');
    const result = this.cluster.run(command);
    this.commandBytes.push(
      this.cluster.records.reduce((sum, record) => sum + encodeMetadataRecord(record).length, 0),
    );
    return result;
  }
}

describe('the coordinator of bindings', () => {
  it('gives a repeated request the same response, and lets no late copy undo a later change', async () => {
    const topic = new BoundTopic();
    const add = () => topic.alter('add', 'first', ['a']);
    const remove = () => topic.alter('remove', 'second', ['a']);
    for (const request of [add, add, remove, remove, add]) expect(await request()).to.equal(true);
    expect(topic.stored).to.deep.equal(['a 0-20']);
    await topic.alter('add', 'third', ['a']);
    expect(await remove()).to.equal(true);
    expect(topic.stored).to.deep.equal(['a 0-20', 'a 50-']);
  });

  it('completes an interrupted removal, but not that of the same binding added again', async () => {
    const topic = new BoundTopic();
    await topic.alter('add', 'first', ['a']);
    topic.leaderError = failure('LEADER_NOT_AVAILABLE');
    expect(await topic.alter('remove', 'second', ['a'])).to.equal('LEADER_NOT_AVAILABLE');
    await topic.clock.advance(10_000);
    expect(topic.stored).to.deep.equal(['a 0-']);
    topic.leaderError = undefined;
    expect(await topic.alter('add', 'third', ['a'])).to.equal(true);
    await topic.clock.advance(10_000);
    expect(topic.stored).to.deep.equal(['a 0-30', 'a 20-']);
  });

  it('prunes a removed binding when its records are deleted, except the last one', async () => {
    const topic = new BoundTopic();
    await topic.alter('add', 'first', ['a', 'b', 'c']);
    for (const key of ['a', 'b', 'c']) await topic.alter('remove', key, [key]);
    topic.committedOffset = 40;
    topic.logStartOffset = 19;
    await topic.clock.advance(PRUNE_ROUND_MS);
    expect(topic.stored).to.have.length(3);
    await topic.clock.advance(PRUNE_ROUND_MS);
    expect(topic.stored).to.deep.equal(['b 0-20', 'c 0-30']);
    topic.logStartOffset = 30;
    await topic.clock.advance(PRUNE_ROUND_MS);
    expect(topic.stored).to.have.length(1);
  });

  it('prunes a long history as soon as the group has read past it', async () => {
    const topic = new BoundTopic();
    await topic.alter('add', 'first', ['a', ...keys(1_001)]);
    await topic.alter('remove', 'second', keys(1_001));
    topic.committedOffset = 9;
    await topic.clock.advance(2 * PRUNE_ROUND_MS);
    expect(topic.stored).to.have.length(1_002);
    topic.committedOffset = 10;
    await topic.clock.advance(PRUNE_ROUND_MS);
    expect(topic.stored).to.deep.equal(['a 0-']);
  });

  for (const [count, partitionCount] of [
    [3_000, 1],
    [40, 1_000],
  ] as const) {
    it(`divides ${count} bindings to ${partitionCount} partitions among commands, and resumes after a part`, async () => {
      const topic = new BoundTopic(partitionCount);
      for (const operation of ['add', 'remove'] as const) {
        topic.maxCommands = topic.commandBytes.length + 1;
        expect(await topic.alter(operation, operation, keys(count))).to.equal('REQUEST_TIMED_OUT');
        topic.maxCommands = Infinity;
        expect(await topic.alter(operation, operation, keys(count))).to.equal(true);
        expect(topic.stored).to.have.length(count);
      }
      expect(topic.stored.filter((binding) => !binding.endsWith('-30'))).to.deep.equal([]);
      expect(Math.max(...topic.commandBytes)).to.be.below(512 * 1024);
    });
  }
});
