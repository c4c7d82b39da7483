import type { TopicName } from '@tidemark/core';
import { RecordCursor, type Codecs } from '@tidemark/record';
import { expect } from 'chai';
import { at, from } from './replica-node.ts';
import { ShareNode } from './share-node.ts';

describe('dead letters of share groups', () => {
  let node: ShareNode;
  beforeEach(async () => {
    node = await ShareNode.start();
    node.settings = { ...node.settings, deadLetterTopic: 'dead' as TopicName, deliveryLimit: 2 };
    await node.initialize();
    await node.write('a', 'b', 'c', 'd');
    await node.took('x');
  });
  afterEach(() => node.close());

  /** The dead letters, such as `a from t-0 at 0 #1`. */
  const letters = async (): Promise<readonly string[]> => {
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    const found: string[] = [];
    for (const part of outcomes[0]!.parts) {
      const cursor = new RecordCursor({ codecs: {} as Codecs });
      cursor.load(part);
      while (cursor.next()) {
        const headers = new Map(cursor.headers().map(({ key, value }) => [key, text(value)]));
        const header = (name: string): string | undefined => headers.get(`__dlq.errors.${name}`);
        const place = `${header('topic')}-${header('partition')} at ${header('offset')}`;
        found.push(`${text(cursor.value())} from ${place} #${header('delivery.count')}`);
      }
    }
    return found;
  };

  it('contain the records that were rejected or delivered too often', async () => {
    await node.createTopic('dead');
    await node.say('x', 'reject', 1, 2);
    await node.say('x', 'fail', 0);
    expect(await node.took('x')).equal('0-0 #2');
    await node.say('x', 'fail', 0);
    await node.clock.advance(1_000);
    expect(await letters()).deep.equal(['b from t-0 at 1 #1', 'c from t-0 at 2 #1', 'a from t-0 at 0 #2']);
    expect(node.shares.status()).deep.equal({ available: 0, locked: 1, waiting: 0, blocked: 0, dead: 0 });
    expect([...node.shares.countsByGroup('droppedCount')]).empty;
  });

  it('have the headers of Kafka, the reason and the text of the member', async () => {
    await node.createTopic('dead');
    const rejected = { firstOffset: 1, lastOffset: 1, types: ['reject'], reason: 'no such item' } as const;
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), [rejected]));
    await node.clock.advance(1_000);
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    const cursor = new RecordCursor({ codecs: {} as Codecs });
    cursor.load(outcomes[0]!.parts[0]!);
    cursor.next();
    expect(cursor.headers().map(({ key, value }) => `${key}=${text(value)}`)).deep.equal([
      ...[
        '__dlq.errors.topic=t',
        '__dlq.errors.partition=0',
        '__dlq.errors.offset=1',
        '__dlq.errors.group=g',
      ],
      ...['__dlq.errors.delivery.count=1', '__dlq.errors.reason=rejected'],
      '__dlq.errors.message=A consumer has rejected the record: no such item',
    ]);
  });

  it('are written when their topic exists, also by another leader, and until then the records are kept', async () => {
    await node.say('x', 'reject', 0, 3);
    await node.clock.advance(20_000);
    expect(node.shares.status().dead).equal(4);
    expect(node.errors.join()).includes('the dead-letter topic dead does not exist');
    node.errors.length = 0;
    await node.restart();
    await node.createTopic('dead');
    expect(await node.took('y')).equal('');
    await node.clock.advance(20_000);
    expect((await letters()).length).equal(4);
    expect(node.shares.status().dead).equal(0);
  });

  it('have no content if the record is too large for their topic', async () => {
    await node.createTopic('dead', { configs: { 'max.message.bytes': '400' } });
    await node.write('x'.repeat(500), 'e');
    expect(await node.took('x')).equal('4-5 #1');
    await node.say('x', 'reject', 4, 5);
    await node.clock.advance(1_000);
    expect(await letters()).deep.equal(['null from t-0 at 4 #1', 'e from t-0 at 5 #1']);
  });

  it('are counted as dropped if the group keeps none any more, or in its own source', async () => {
    await node.say('x', 'reject', 0);
    node.settings = { ...node.settings, deadLetterTopic: undefined };
    await node.clock.advance(20_000);
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 1]]);
    node.settings = { ...node.settings, deadLetterTopic: 't' as TopicName };
    await node.say('x', 'reject', 1);
    expect([...node.shares.countsByGroup('droppedCount')]).deep.equal([['g', 2]]);
  });
});

const text = (bytes: Uint8Array | null): string =>
  bytes === null ? 'null' : new TextDecoder().decode(bytes);
