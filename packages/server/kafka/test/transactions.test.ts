// Transactions over the Kafka protocol, against a real broker.

import { ANONYMOUS_CALLER, type BrokerContext, type ApiCall } from '@tidemark/api';
import { Producer, ProducerFenced } from '@tidemark/client';
import { errorName, failure, OFFSETS_TOPIC } from '@tidemark/core';
import { batchCrcIsValid, batchSizeBytes, forEachRecord } from '@tidemark/record';
import { expect } from 'chai';
import type { TestBroker } from '../../broker/test/harness.ts';
import * as messages from '../src/generated/apis.ts';
import { handlers } from '../src/requests/index.ts';
import type { KafkaCall } from '../src/server/handler.ts';
import type { ResponseOf } from '../src/wire/api.ts';
import { committedValues } from './committed-values.ts';
import { KafkaClient, startWithContext } from './kafka-client.ts';
import { isLoading } from './kafka-member.ts';
import { TransactionalProducer } from './transactional-producer.ts';

const SETTINGS = { 'offsets.topic.num.partitions': '2', 'transaction.state.log.num.partitions': '2' };

describe('transactions over the Kafka protocol', () => {
  let broker: TestBroker;
  let context: BrokerContext;
  let client: KafkaClient;
  let topics = 0;
  before(async () => {
    ({ broker, context } = await startWithContext(SETTINGS));
    client = await KafkaClient.connect(context, ANONYMOUS_CALLER);
  });
  after(async () => {
    client.close();
    await broker.stop();
  });

  const newTopic = async (): Promise<string> => {
    const name = `topic-${++topics}`;
    await broker.createTopic(name);
    return name;
  };
  /** The values that a consumer with read_committed gets. Waits until at least `count` arrive. */
  const committed = async (topic: string, count: number): Promise<readonly string[]> => {
    for (;;) {
      const partition = { partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 };
      const { responses } = await client.send(messages.fetch, 12, {
        maxWaitMs: 100,
        minBytes: 1,
        maxBytes: 1_000_000,
        isolationLevel: 1,
        sessionId: 0,
        sessionEpoch: -1,
        forgottenTopicsData: [],
        rackId: '',
        topics: [{ topic, topicId: '', partitions: [{ ...partition, currentLeaderEpoch: -1 }] }] as never,
      });
      const { records, abortedTransactions } = responses[0]!.partitions[0]!;
      const values = committedValues(records as Uint8Array | null, abortedTransactions ?? []);
      if (values.length >= count) return values;
    }
  };
  /** The committed offset of the group, or the name of the error. */
  const offsetOf = async (
    groupId: string,
    topic: string,
    requireStable: boolean,
  ): Promise<number | string> => {
    const fetched = await client.send(messages.offsetFetch, 9, {
      requireStable,
      groups: [{ groupId, topics: [{ name: topic, partitionIndexes: [0] }] }] as never,
    });
    const { errorCode, committedOffset } = fetched.groups[0]!.topics[0]!.partitions[0]!;
    return errorCode === 0 ? committedOffset : errorName(errorCode);
  };
  /** Resolves when the coordinator of the group is loaded. */
  const groupServed = async (groupId: string): Promise<void> => {
    for (let isServed = false; !isServed;) {
      await client.send(messages.findCoordinator, 6, { keyType: 0, coordinatorKeys: [groupId] });
      const fetched = await client.send(messages.offsetFetch, 9, {
        requireStable: true,
        groups: [{ groupId, topics: null }] as never,
      });
      isServed = !isLoading(fetched.groups[0]!.errorCode);
    }
  };
  /** Resolves when the markers of the last transaction are written. */
  const settled = async (groupId: string, topic: string): Promise<number> => {
    for (;;) {
      const offset = await offsetOf(groupId, topic, true);
      if (typeof offset === 'number') return offset;
      expect(offset).to.equal('UNSTABLE_OFFSET_COMMIT');
    }
  };

  it('lets producers of both protocols replace each other with the same transactional ID', async () => {
    const topic = await newTopic();
    const first = new TransactionalProducer(client, 'mixed', 0);
    await first.init();
    expect(await first.addPartitions(topic, 0)).to.equal('ok');
    expect(await first.send(topic, ['left open by the first'])).to.equal('ok');
    const second = new Producer({
      brokers: [`127.0.0.1:${broker.port}`],
      config: { 'transactional.id': 'mixed' },
    });
    try {
      await second.transaction((tx) => tx.send({ topic, value: 'second' }));
      expect(await first.end('commit')).to.equal('PRODUCER_FENCED');
      const third = new TransactionalProducer(client, 'mixed', 2);
      const replaced = second.transaction(async (tx) => {
        await tx.send({ topic, value: 'left open by the second' });
        await third.init();
      });
      expect(await replaced.catch((error: unknown) => error)).to.be.instanceOf(ProducerFenced);
      expect(await third.send(topic, ['third'])).to.equal('ok');
      expect(await third.end('commit')).to.equal('ok');
      expect(await committed(topic, 2)).to.deep.equal(['second', 'third']);
    } finally {
      await second.close();
    }
  });

  for (const version of [0, 2] as const) {
    it(`commits and aborts records and offsets together, with transaction version ${version}`, async () => {
      const [one, two, groupId] = [await newTopic(), await newTopic(), `group-${version}`];
      await groupServed(groupId);
      const producer = new TransactionalProducer(client, `copy-${version}`, version);
      await producer.init();
      const write = async (value: string, offset: number): Promise<void> => {
        if (version === 0) {
          expect(await producer.addPartitions(one, 0)).to.equal('ok');
          expect(await producer.addPartitions(two, 0)).to.equal('ok');
          expect(await producer.addOffsets(groupId)).to.equal('ok');
        }
        expect(await producer.send(one, [`${value}-1`])).to.equal('ok');
        expect(await producer.send(two, [`${value}-2`])).to.equal('ok');
        expect(await producer.commitOffset(groupId, one, offset)).to.equal('ok');
      };
      await write('a', 10);
      expect(await offsetOf(groupId, one, true)).to.equal('UNSTABLE_OFFSET_COMMIT');
      expect(await offsetOf(groupId, one, false)).to.equal(-1);
      expect(await producer.end('commit')).to.equal('ok');
      expect(await settled(groupId, one)).to.equal(10);
      await write('b', 20);
      expect(await producer.end('abort')).to.equal('ok');
      expect(await settled(groupId, one)).to.equal(10);
      await write('c', 30);
      expect(await producer.end('commit')).to.equal('ok');
      expect(await committed(one, 2)).to.deep.equal(['a-1', 'c-1']);
      expect(await committed(two, 2)).to.deep.equal(['a-2', 'c-2']);
      expect(await settled(groupId, one)).to.equal(30);
    });
  }

  it('commits offsets without records', async () => {
    const topic = await newTopic();
    await groupServed('offsets-only');
    const producer = new TransactionalProducer(client, 'offsets-only');
    await producer.init();
    for (const [offset, outcome, expected] of [
      [5, 'commit', 5],
      [6, 'abort', 5],
      [7, 'commit', 7],
    ] as const) {
      expect(await producer.commitOffset('offsets-only', topic, offset)).to.equal('ok');
      expect(await producer.end(outcome)).to.equal('ok');
      expect(await settled('offsets-only', topic)).to.equal(expected);
    }
  });

  it("shows readers of __consumer_offsets only Kafka's records, and lets them reach the end", async () => {
    const [topic, groupId] = [await newTopic(), 'monitored'];
    await groupServed(groupId);
    const producer = new TransactionalProducer(client, groupId);
    await producer.init();
    /**
     * Like kafkajs, it continues after the last record or marker. Returns the key versions of the topic's
     * offsets and of unknown records.
     */
    const readAll = async (partitionMaxBytes: number): Promise<number[]> => {
      const versions: number[] = [];
      for (const partition of [0, 1]) {
        for (let [fetchOffset, end] = [0, 1]; fetchOffset < end;) {
          const partitions = [{ partition, fetchOffset, partitionMaxBytes }];
          const request = { maxBytes: 1_000_000, topics: [{ topic: OFFSETS_TOPIC, partitions }] };
          const { responses } = await client.send(messages.fetch, 12, request as never);
          const { records, highWatermark } = responses[0]!.partitions[0]!;
          const bytes = records as Uint8Array;
          const from = fetchOffset;
          end = highWatermark;
          for (let at = 0; at < bytes.length; at += batchSizeBytes(bytes, at)) {
            const batch = bytes.subarray(at, at + batchSizeBytes(bytes, at));
            expect(batchCrcIsValid(batch)).to.equal(true);
            forEachRecord(batch, { codecs: undefined }, ({ bytes: all, keyAt, keyLength, offset }) => {
              if (offset < fetchOffset) return;
              fetchOffset = offset + 1;
              const key = Buffer.from(all.subarray(keyAt, keyAt + keyLength));
              if (key.readInt16BE() > 15 || key.includes(topic)) versions.push(key.readInt16BE());
            });
          }
          if (from < end) expect(fetchOffset, 'the next offset').to.be.above(from);
        }
      }
      return versions;
    };
    for (const outcome of ['commit', 'abort'] as const) {
      expect(await producer.commitOffset(groupId, topic, 5)).to.equal('ok');
      expect(await readAll(1)).to.deep.equal(outcome === 'commit' ? [] : [1]);
      expect(await producer.end(outcome)).to.equal('ok');
      await settled(groupId, topic);
      for (const maxBytes of [1, 1_000_000]) expect(await readAll(maxBytes)).to.deep.equal([1]);
    }
  });

  it('fences the earlier producer of a transactional ID and aborts its transaction', async () => {
    const topic = await newTopic();
    const [first, second] = [1, 2].map(() => new TransactionalProducer(client, 'fenced'));
    await first!.init();
    await first!.send(topic, ['lost']);
    await second!.init();
    expect(await first!.send(topic, ['late'])).to.equal('INVALID_PRODUCER_EPOCH');
    expect(await first!.end('commit')).to.equal('PRODUCER_FENCED');
    await second!.send(topic, ['kept']);
    await second!.end('commit');
    expect(await committed(topic, 1)).to.deep.equal(['kept']);
  });

  it('lists and describes transactions', async () => {
    const topic = await newTopic();
    const producer = new TransactionalProducer(client, 'listed');
    await producer.init();
    await producer.send(topic, ['open']);
    const { transactionStates } = await client.send(messages.describeTransactions, 0, {
      transactionalIds: ['listed', 'unknown'],
    });
    expect(transactionStates[0]).to.deep.include({
      errorCode: 0,
      transactionState: 'Ongoing',
      producerId: producer.producerId,
      producerEpoch: 0,
      topics: [{ topic, partitions: [0] }],
    });
    expect(errorName(transactionStates[1]!.errorCode)).to.equal('TRANSACTIONAL_ID_NOT_FOUND');
    const listed = await client.send(messages.listTransactions, 1, {
      stateFilters: ['Ongoing', 'Sleeping'],
      producerIdFilters: [],
      durationFilter: -1,
    });
    expect(listed).to.deep.include({
      unknownStateFilters: ['Sleeping'],
      transactionStates: [
        { transactionalId: 'listed', producerId: producer.producerId, transactionState: 'Ongoing' },
      ],
    });
    // Only clients of Tidemark prepare transactions. Kafka has no state of its own for them.
    const { producerId, producerEpoch, transactionalId } = producer;
    const prepared = await context.transactions.send<'prepareTransaction'>({
      type: 'prepareTransaction',
      transactionalId,
      producerId,
      producerEpoch,
    } as never).response;
    expect(prepared.ok).to.equal(true);
    const again = await client.send(messages.listTransactions, 1, {
      stateFilters: ['Ongoing'],
      producerIdFilters: [],
      durationFilter: -1,
    });
    expect(again.transactionStates).to.deep.equal(listed.transactionStates);
    await producer.end('abort');
  });

  it('notifies a producer that the member of its consumer is outdated as in the classic protocol', async () => {
    const handler = handlers.get(messages.txnOffsetCommit.key)!;
    const STALE_MEMBER_EPOCH = { code: 113 };
    for (const failed of [{ error: STALE_MEMBER_EPOCH }, { results: [{ error: STALE_MEMBER_EPOCH }] }]) {
      const call = { version: 5, run: () => Promise.resolve(failed) } as unknown as KafkaCall;
      const request = { topics: [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }] };
      const response = (await handler.handle(call, request)) as ResponseOf<typeof messages.txnOffsetCommit>;
      expect(errorName(response.topics[0]!.partitions[0]!.errorCode)).to.equal('ILLEGAL_GENERATION');
    }
  });

  it('lets a new producer wait briefly for a coordinator that is starting', async () => {
    const handler = handlers.get(messages.initProducerId.key)!;
    let nowMs = 0;
    const clock = {
      monotonicMs: () => nowMs,
      setTimer: (delayMs: number, callback: () => void) => {
        nowMs += delayMs;
        callback();
      },
    };
    const codeAfter = async (rejections: number): Promise<string> => {
      const loading = failure('COORDINATOR_LOAD_IN_PROGRESS');
      const send = () => ({
        response: Promise.resolve(rejections-- > 0 ? loading : { ok: true, producerId: 7, producerEpoch: 0 }),
      });
      const node = { clock, transactions: { send } } as unknown as BrokerContext;
      const run: KafkaCall['run'] = async (definition, request) =>
        definition.handle(node, request, { onEnd: () => undefined } as unknown as ApiCall);
      const call = { version: 5, run } as KafkaCall;
      const response = await handler.handle(call, {
        transactionalId: 'early',
        producerId: -1,
        producerEpoch: -1,
      });
      const { errorCode } = response as ResponseOf<typeof messages.initProducerId>;
      return errorCode === 0 ? 'ok' : errorName(errorCode);
    };
    expect(await codeAfter(3)).to.equal('ok');
    expect(await codeAfter(Infinity)).to.equal('COORDINATOR_LOAD_IN_PROGRESS');
  });

  describe('WriteTxnMarkers', () => {
    const abort = async (
      topic: string,
      { producerId, producerEpoch }: Pick<TransactionalProducer, 'producerEpoch' | 'producerId'>,
      { by = client, transactionResult = false } = {},
    ): Promise<string> => {
      const { markers } = await by.send(messages.writeTxnMarkers, 1, {
        markers: [
          {
            producerId,
            producerEpoch,
            transactionResult,
            coordinatorEpoch: 0,
            topics: [{ name: topic, partitionIndexes: [0] }],
          },
        ] as never,
      });
      const { errorCode } = markers[0]!.topics[0]!.partitions[0]!;
      return errorCode === 0 ? 'ok' : errorName(errorCode);
    };

    it('aborts the whole transaction and fences its producer', async () => {
      const [one, two] = [await newTopic(), await newTopic()];
      const producer = new TransactionalProducer(client, 'aborted-by-operator');
      await producer.init();
      await producer.send(one, ['lost']);
      await producer.send(two, ['lost']);
      expect(await abort(one, producer, { transactionResult: true }), 'a commit').to.equal('INVALID_REQUEST');
      expect(
        await abort(one, { producerId: producer.producerId, producerEpoch: -1 }),
        'an earlier epoch',
      ).to.equal('INVALID_PRODUCER_EPOCH');
      expect(await abort(one, producer)).to.equal('ok');
      expect(await abort(one, producer), 'repeated').to.equal('ok');
      expect(await producer.send(two, ['late'])).to.equal('INVALID_PRODUCER_EPOCH');
      expect(await producer.end('commit')).to.equal('PRODUCER_FENCED');
      const restarted = new TransactionalProducer(client, producer.transactionalId);
      await restarted.init();
      await restarted.send(one, ['kept-1']);
      await restarted.send(two, ['kept-2']);
      await restarted.end('commit');
      expect(await committed(one, 1)).to.deep.equal(['kept-1']);
      expect(await committed(two, 1)).to.deep.equal(['kept-2']);
    });

    it('requires the permission to alter the cluster', async () => {
      const authorizer = {
        ...context.authorizer,
        allows: (_: unknown, operation: string) => operation !== 'alter',
      };
      const stranger = await KafkaClient.connect({ ...context, authorizer }, ANONYMOUS_CALLER);
      const requested = { producerId: 1, producerEpoch: 0 };
      expect(await abort('any', requested, { by: stranger })).to.equal('CLUSTER_AUTHORIZATION_FAILED');
      stranger.close();
    });

    it('ends a transaction that no coordinator knows', async () => {
      const topic = await newTopic();
      const unknown = new TransactionalProducer(client, 'unknown-to-coordinators');
      Object.assign(unknown, { producerId: 2 ** 40, producerEpoch: 3 });
      const { addPartitionsToTxnManager: verifier } = context;
      const join = verifier.join.bind(verifier);
      verifier.join = () => Promise.resolve(undefined);
      expect(await unknown.send(topic, ['hanging'])).to.equal('ok');
      verifier.join = join;
      const next = new TransactionalProducer(client, 'after-hanging');
      await next.init();
      await next.send(topic, ['kept']);
      await next.end('commit');
      expect(await abort(topic, unknown)).to.equal('ok');
      expect(await committed(topic, 1)).to.deep.equal(['kept']);
    });
  });
});
