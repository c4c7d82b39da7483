import { expect } from 'chai';
import { encodeUtf8, type TopicId, type TopicName } from '@tidemark/core';
import { BatchBuilder, readBatchHeader, RecordCursor, type BuildOptions } from '@tidemark/record';
import { at, codecs, from } from '../../../replica/test/replica-node.ts';
import { ShareNode } from '../share-node.ts';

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
      const cursor = new RecordCursor({ codecs });
      cursor.load(part);
      while (cursor.next()) {
        const headers = new Map(cursor.headers().map(({ key, value }) => [key, text(value)]));
        const header = (name: string): string | undefined => headers.get(`__dlq.errors.${name}`);
        const location = `${header('topic')}-${header('partition')} at ${header('offset')}`;
        found.push(`${text(cursor.value())} from ${location} #${header('delivery.count')}`);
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

  it('of records that are not neighbors are written together', async () => {
    await node.createTopic('dead');
    const mixed = { firstOffset: 0, lastOffset: 3, types: ['reject', 'accept', 'reject', 'renew'] } as const;
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), [mixed]));
    await node.clock.advance(1_000);
    expect(await letters()).deep.equal(['a from t-0 at 0 #1', 'c from t-0 at 2 #1']);
    const [part] = (await node.clock.settle(node.poll([from('dead')], 0))).outcomes[0]!.parts;
    expect(readBatchHeader(part!).lastOffset).equal(1);
    expect(node.shares.status()).include({ locked: 1, dead: 0 });
  });

  it('have the headers of Kafka, the reason and the text of the member', async () => {
    await node.createTopic('dead');
    const rejected = { firstOffset: 1, lastOffset: 1, types: ['reject'], reason: 'no such item' } as const;
    await node.clock.settle(node.shares.acknowledge('g', 'x', at('t'), [rejected]));
    await node.clock.advance(1_000);
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    const cursor = new RecordCursor({ codecs });
    cursor.load(outcomes[0]!.parts[0]!);
    cursor.next();
    expect(cursor.headers().map(({ key, value }) => `${key}=${text(value)}`)).deep.equal([
      ...[
        '__dlq.errors.topic=t',
        `__dlq.errors.topic.id=${node.topicId}`,
        '__dlq.errors.partition=0',
        '__dlq.errors.offset=1',
        '__dlq.errors.leader.epoch=4',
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

  /** Appends a record, and rejects it. */
  async function reject(
    key: string | null,
    value: string,
    headers: Record<string, string> = {},
    options: BuildOptions = {},
  ): Promise<void> {
    const builder = new BatchBuilder({ capacityBytes: 64 });
    const pairs = Object.entries(headers).map(([name, each]) => ({ key: name, value: encodeUtf8(each) }));
    builder.append(node.clock.wallMs(), key === null ? null : encodeUtf8(key), encodeUtf8(value), pairs);
    const offset = node.replicas.partition('t', at('t').partition)!.log.nextOffset;
    // Produce would apply the headers of schedules.
    await node.clock.settle(
      node.replicas.appendAccepted(at('t'), builder.build(options).slice(), 1_000, () => undefined),
    );
    await node.took('x');
    expect(await node.say('x', 'reject', offset)).equal('ok');
    await node.clock.advance(100);
  }

  const paused = (): readonly string[] =>
    node.shares.pausedDeadLetters().map(({ count, error }) => `${count} ${error.error}`);

  function configure(topicId: TopicId, name: string, value: string): void {
    node.change({ type: 'topicConfig', topicId, name, value });
  }

  function own(topicId: TopicId): void {
    const owner = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };
    node.change({ type: 'deadLetterOwner', groupId: 'g', owner, topicId });
  }

  it('are complete if the record just fits into their topic, or fits only with compression', async () => {
    const configs = { 'max.message.bytes': '1000' };
    await node.createTopic('dead', { configs });
    const [full, long] = ['x'.repeat(930), 'y'.repeat(5_000)];
    await reject(null, full);
    await reject(null, long, {}, { compression: 'gzip', codecs });
    expect(await letters()).deep.equal([`${full} from t-0 at 4 #1`, `${long} from t-0 at 5 #1`]);
  });

  it('lose the headers of an earlier dead letter, and neither expire nor wait', async () => {
    await node.createTopic('dead');
    await reject(null, 'e', {
      own: '1',
      '__dlq.errors.offset': '77',
      'tidemark.expire.at': '5',
      'tidemark.delay.ms': 'soon',
    });
    const { outcomes } = await node.clock.settle(node.poll([from('dead')], 0));
    const cursor = new RecordCursor({ codecs });
    cursor.load(outcomes[0]!.parts[0]!);
    cursor.next();
    const keys = cursor.headers().map(({ key }) => key);
    expect(keys.slice(0, 4)).deep.equal([
      'own',
      '__dlq.errors.tidemark.expire.at',
      '__dlq.errors.tidemark.delay.ms',
      '__dlq.errors.topic',
    ]);
    expect(new Set(keys).size).equal(keys.length);
  });

  it('do not wait for one that is too large, which is written when the limit is raised', async () => {
    const topicId = await node.createTopic('dead', { configs: { 'max.message.bytes': '400' } });
    const large = 'x'.repeat(500);
    await node.write('e', large, 'f');
    expect(await node.took('x')).equal('4-6 #1');
    await node.say('x', 'reject', 4, 6);
    await node.say('x', 'reject', 0);
    await node.clock.advance(100);
    expect(await letters()).deep.equal(['e from t-0 at 4 #1', 'f from t-0 at 6 #1', 'a from t-0 at 0 #1']);
    expect(paused()).deep.equal(['1 MESSAGE_TOO_LARGE']);
    await node.clock.advance(50_000);
    expect(node.errors.splice(0)).length(1);
    configure(topicId, 'max.message.bytes', '1000');
    await node.clock.advance(11_000);
    expect((await letters()).slice(3)).deep.equal([`${large} from t-0 at 5 #1`]);
    expect(paused()).empty;
  });

  it('with a key pass records that a compacted topic rejects, which are retried slowly and kept over a restart', async () => {
    const topicId = await node.createTopic('dead', { configs: { 'cleanup.policy': 'compact' } });
    own(topicId);
    await node.say('x', 'reject', 0);
    await reject('key', 'e');
    expect(await letters()).deep.equal(['e from t-0 at 4 #1']);
    expect(paused()).deep.equal(['1 INVALID_RECORD']);
    await node.clock.advance(60_000);
    const { replicas } = node;
    const validate = replicas.validate.bind(replicas);
    let attempts = 0;
    replicas.validate = (...all) => {
      attempts += 1;
      return validate(...all);
    };
    await node.clock.advance(60_000);
    expect(attempts).within(11, 13);
    await node.restart();
    configure(topicId, 'cleanup.policy', 'delete');
    await node.took('y');
    expect((await letters()).slice(1)).deep.equal(['a from t-0 at 0 #1']);
    node.errors.length = 0;
  });

  for (const permission of ['read t', 'write dead']) {
    it(`pause while their owner may not ${permission}`, async () => {
      own(await node.createTopic('dead'));
      node.policy.denied = [permission];
      await node.say('x', 'reject', 0, 1);
      await node.clock.advance(20_000);
      expect([await letters(), paused()]).deep.equal([[], ['2 TOPIC_AUTHORIZATION_FAILED']]);
      expect(node.errors.splice(0).join()).includes(`User:ann may not ${permission}`);
      node.policy.denied = [];
      await node.clock.advance(3_000);
      expect([(await letters()).length, paused()]).deep.equal([2, []]);
    });
  }

  it('count against the quota of their owner', async () => {
    own(await node.createTopic('dead'));
    node.policy.quotaBytes = 1;
    await node.say('x', 'reject', 0);
    await node.say('x', 'reject', 2);
    await node.clock.advance(20_000);
    expect([(await letters()).length, paused()]).deep.equal([1, ['1 THROTTLING_QUOTA_EXCEEDED']]);
    node.policy.quotaBytes = Infinity;
    await node.clock.advance(3_000);
    expect(await letters()).length(2);
    node.errors.length = 0;
  });

  it('are not written to another topic with the name of the one that their owner has chosen', async () => {
    const chosen = await node.createTopic('dead');
    own(chosen);
    node.change({ type: 'removeTopic', topicId: chosen });
    const other = await node.createTopic('dead');
    await node.say('x', 'reject', 0);
    await node.clock.advance(20_000);
    expect([await letters(), paused()]).deep.equal([[], ['1 INCONSISTENT_TOPIC_ID']]);
    own(other);
    await node.clock.advance(3_000);
    expect(await letters()).length(1);
    node.errors.length = 0;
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
