// ProduceRecords and ProduceRecordStream on three brokers: resuming, refusals, failovers and limits.
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { encodeUtf8 } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type {
  NewRecord,
  ProduceRecordsRequest,
  ProducerStart,
  RecordReceiptOutput,
  TopicRecords,
} from '@tidemark/messages';
import {
  BackedUpCluster,
  ClientFixture,
  failureOf,
  ResumingProducer,
  type SimListener,
} from '@tidemark/simulation/fixtures';

const topic = 'jobs-orders';
const LARGE = 'x'.repeat(3_000);
const record = (value: string): NewRecord => ({ value: encodeUtf8(value) });
const write = (partition: number, ...values: string[]): TopicRecords => ({
  topic,
  partition,
  records: values.map(record),
});
const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => `${at}`);
const outcomes = (receipts: readonly RecordReceiptOutput[]): string[] =>
  receipts.map(({ error, duplicate }) => error?.name ?? (duplicate ? 'duplicate' : 'stored'));

/** The first broker leads partition 0, and the second one partition 1. Clients use the third by default. */
class Cluster {
  readonly fixture: ClientFixture;

  constructor(fixture: ClientFixture) {
    this.fixture = fixture;
  }

  async createTopic(): Promise<void> {
    const ids = this.fixture.hosts.map(({ id }) => id);
    const assignments = [ids, [ids[1]!, ids[0]!, ids[2]!]];
    await this.fixture.admin.topics.create({
      name: topic,
      assignments,
      configs: { 'max.message.bytes': '2000' },
    });
    await this.fixture.pause(200);
  }

  async configure(name: string, value: string): Promise<void> {
    await this.fixture.configureTopic(topic, { [name]: value });
    await this.fixture.pause(200);
  }

  address(broker = 2): string {
    return this.fixture.network.addresses[broker]!;
  }

  producer(start: ProducerStart = {}): ResumingProducer {
    return new ResumingProducer(this.fixture.process('gateway-ann'), { topics: [topic], ...start });
  }

  /** Runs one stream to its end. */
  async stream(start: ProducerStart, writes: readonly TopicRecords[], broker?: number) {
    const producer = this.producer(start);
    for (const each of writes) producer.write(each);
    producer.close();
    const error = await producer.connect(this.address(broker));
    return { producer, tokens: producer.tokens, error: error?.error, outcomes: outcomes(producer.receipts) };
  }

  async call(
    request: ProduceRecordsRequest,
    timeoutMs = 30_000,
    user = 'gateway-ann',
  ): Promise<RecordReceiptOutput[]> {
    const connection = this.fixture.process(user).options.transport!(this.address());
    return (await connection.unary(recordService.ProduceRecords, request, { timeoutMs })).receipts;
  }

  values(): Promise<readonly (string | null)[]> {
    return this.fixture.values(topic);
  }
}

function scenario(title: string, body: (cluster: Cluster, fixture: ClientFixture) => Promise<void>): void {
  const run = async (fixture: ClientFixture): Promise<void> => {
    const cluster = new Cluster(fixture);
    await cluster.createTopic();
    await body(cluster, fixture);
  };
  it(title, () => ClientFixture.run(run, { segmentBytes: 1_000_000 }));
}

describe('ProduceRecordStream', () => {
  scenario(
    'recognizes resent records after a restart, in other batches and under a lower size limit',
    async (cluster, fixture) => {
      const values = numbers(24).map((each) => each.padEnd(each === '1' ? 1_500 : 600));
      const writes = values.map((value) => write(0, value));
      const { tokens } = await cluster.stream({}, writes.slice(0, 21));
      await cluster.configure('max.message.bytes', '1400');
      await fixture.restartBrokers();
      await fixture.pause(4_000);
      const resumed = await cluster.stream({ resumeToken: tokens[0]!, resendCount: 23 }, writes, 1);
      expect(resumed.outcomes).to.deep.equal(values.map((_, at) => (at < 21 ? 'duplicate' : 'stored')));
      expect(await cluster.values()).to.deep.equal(values);
    },
  );

  scenario('does not confirm a resent record that only the leader has', async (cluster, fixture) => {
    const producer = cluster.producer();
    void producer.connect(cluster.address());
    await fixture.until(() => producer.tokens.length > 0);
    fixture.stopReplicationFrom(fixture.hosts[0]!);
    producer.write(write(0, 'a', 'b'));
    await fixture.pause(50);
    // The first record alone is no exact repetition of the batch.
    const resumed = cluster.producer({ resumeToken: producer.tokens[0]!, resendCount: 1 });
    resumed.write(write(0, 'a'));
    void resumed.connect(cluster.address(1));
    await fixture.pause(200);
    expect(resumed.receipts).to.deep.equal([]);
  });

  scenario('lets nothing overtake a refused record, wherever the client resumes', async (cluster) => {
    const writes = [write(0, 'a', LARGE, 'b'), write(1, 'other'), write(0, 'c')];
    const first = await cluster.stream({}, writes);
    expect(first.outcomes.slice(0, 3)).to.deep.equal([
      'stored',
      'MESSAGE_TOO_LARGE',
      'OPERATION_NOT_ATTEMPTED',
    ]);
    expect(first.error).to.equal('MESSAGE_TOO_LARGE');
    await cluster.configure('max.message.bytes', '9000');
    const after = await cluster.stream({ resumeToken: first.tokens[1]!, resendCount: 2 }, [
      ...writes.slice(1),
      write(1, 'new'),
    ]);
    expect(after.outcomes).to.deep.equal(['duplicate', 'OPERATION_NOT_ATTEMPTED']);
    expect(after.error).to.equal('OPERATION_NOT_ATTEMPTED');
    expect(await cluster.values()).to.have.members(['a', 'other']);
    const before = await cluster.stream({ resumeToken: first.tokens[0]!, resendCount: 3 }, writes);
    expect(before.outcomes).to.deep.equal(['duplicate', 'stored', 'stored', 'duplicate', 'stored']);
  });

  scenario(
    'ends with a status while replicas are missing, and keeps the order when it is resumed',
    async (cluster, fixture) => {
      await cluster.configure('min.insync.replicas', '3');
      fixture.hosts[1]!.end('kill');
      await fixture.pause(4_000);
      const { producer, error } = await cluster.stream(
        {},
        numbers(5).map((value) => write(0, value)),
      );
      expect([error, producer.receipts]).to.deep.equal(['NOT_ENOUGH_REPLICAS', []]);
      await cluster.configure('min.insync.replicas', '2');
      expect(await producer.connect(cluster.address(0))).to.equal(undefined);
      expect(await cluster.values()).to.deep.equal(numbers(5));
    },
  );

  scenario(
    'rejects a token that was used for other writes, or is for a deleted topic',
    async (cluster, fixture) => {
      const { tokens } = await cluster.stream({}, [write(0, 'a')]);
      for (const other of [write(0, 'b'), write(0, 'b', 'c')]) {
        const reused = await cluster.stream({ resumeToken: tokens[0]! }, [other]);
        expect(reused.outcomes).to.deep.equal([]);
        expect(reused.error).to.match(/SEQUENCE_NUMBER/);
      }
      await fixture.admin.topics.delete(topic);
      await cluster.createTopic();
      expect((await cluster.stream({ resumeToken: tokens[1]! }, [])).error).to.equal('UNKNOWN_TOPIC_ID');
    },
  );

  scenario(
    'uses added partitions only after the resent writes, with a token that the client has',
    async (cluster, fixture) => {
      const keyed = { topic, records: numbers(20).map((key) => ({ key: encodeUtf8(key), ...record(key) })) };
      const { tokens } = await cluster.stream({}, [keyed, keyed]);
      await fixture.admin.topics.createPartitions({ name: topic, totalCount: 3 });
      await fixture.pause(200);
      const { producer, error } = await cluster.stream({ resumeToken: tokens[0]!, resendCount: 2 }, [
        keyed,
        keyed,
        keyed,
        keyed,
      ]);
      expect(error).to.equal('LEADER_NOT_AVAILABLE');
      expect(await producer.connect(cluster.address(0))).to.equal(undefined);
      expect(producer.receipts.findIndex(({ partition }) => partition === 2)).to.be.at.least(60);
      expect(await cluster.values()).to.have.length(80);
    },
  );

  scenario('rejects what it cannot honor, after the results of the earlier writes', async (cluster) => {
    const resumeToken = (await cluster.stream({}, [])).tokens[0]!;
    const starts: ProducerStart[] = [
      { topics: [] },
      { resendCount: 1 },
      { resumeToken, resendCount: 1 },
      { resumeToken, acks: 'ACKS_LEADER' },
      { resumeToken: resumeToken.subarray(0, -1) },
    ];
    for (const start of starts) expect((await cluster.stream(start, [])).error).to.equal('INVALID_REQUEST');
    for (const [invalid, error] of [
      [{ topic }, 'INVALID_REQUEST'],
      [{ ...write(0, 'x'), topic: 'other' }, 'INVALID_REQUEST'],
      [{ topic, records: [{ id: 'x' }] as NewRecord[] }, 'INVALID_REQUEST'],
      [write(2, 'x'), 'UNKNOWN_TOPIC_OR_PARTITION'],
    ] as const) {
      expect(await cluster.stream({}, [write(0, 'a'), invalid, write(0, 'x')])).to.deep.include({
        error,
        outcomes: ['stored'],
      });
    }
    expect(await cluster.values()).not.to.include('x');
  });

  scenario(
    'does not wait for followers with weaker acks, and has no tokens then',
    async (cluster, fixture) => {
      fixture.stopReplicationFrom(fixture.hosts[0]!);
      for (const [acks, offset] of [
        ['ACKS_LEADER', 0],
        ['ACKS_NONE', -1],
      ] as const) {
        const startMs = fixture.nowMs;
        const { producer, tokens } = await cluster.stream({ acks }, [write(0, 'a')]);
        expect([producer.receipts[0]!.offset, tokens[1]!.length]).to.deep.equal([offset, 0]);
        expect(fixture.nowMs - startMs).to.be.below(300);
      }
    },
  );

  scenario(
    'slows down a client over its quota without failing it or delaying others',
    async (cluster, fixture) => {
      await fixture.admin.security.alterQuotas({ user: 'gateway-ann' }, { producer_byte_rate: 1_000 });
      await fixture.pause(200);
      const startMs = fixture.nowMs;
      const throttled = cluster.stream(
        {},
        numbers(7).map((value) => write(0, value.padEnd(1_200))),
      );
      await fixture.pause(1_000);
      expect(outcomes(await cluster.call(write(0, 'bob'), 200, 'gateway-bob'))).to.deep.equal(['stored']);
      expect((await throttled).error).to.equal(undefined);
      expect(fixture.nowMs - startMs).to.be.above(6_000);
    },
  );

  scenario(
    'reports that a partition has lost confirmed records in an unclean election',
    async (cluster, fixture) => {
      const [first, second] = fixture.hosts;
      const name = 'unclean';
      const configs = { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' };
      await fixture.admin.topics.create({ name, assignments: [[first!.id, second!.id]], configs });
      const writes = [{ topic: name, records: [record('a')] }];
      fixture.stopReplicationFrom(first!);
      const { tokens } = await cluster.stream({ topics: [name] }, writes);
      first!.end('kill');
      await fixture.pause(4_000);
      const resumed = await cluster.stream(
        { topics: [name], resumeToken: tokens[1]!, resendCount: 1 },
        writes,
      );
      expect(resumed).to.deep.include({ error: 'OUT_OF_ORDER_SEQUENCE_NUMBER', outcomes: [] });
    },
  );

  scenario(
    'recognizes resent records that were deleted, also on another leader',
    async (cluster, fixture) => {
      const writes = [write(0, 'a'), write(0, 'b')];
      const { tokens } = await cluster.stream({}, writes.slice(0, 1));
      await fixture.admin.topics.deleteRecords([{ topic, partition: 0, beforeOffset: 1 }]);
      fixture.hosts[0]!.end('kill');
      await fixture.pause(4_000);
      const resumed = await cluster.stream({ resumeToken: tokens[0]!, resendCount: 2 }, writes);
      expect(resumed.outcomes).to.deep.equal(['duplicate', 'stored']);
    },
  );

  it('loses nothing with a token from an earlier restore of the same backup @extended', async () => {
    const lost = await BackedUpCluster.run(async (cluster) => {
      await cluster.createTopics([topic]);
      await cluster.backUp();
    });
    let resumeToken: Uint8Array;
    const restored = await lost.restored(async ({ fixture }) => {
      resumeToken = (await new Cluster(fixture).stream({}, [])).tokens[0]!;
    });
    await restored.restored(async ({ fixture }) => {
      const cluster = new Cluster(fixture);
      await cluster.stream({}, [write(0, 'of another producer')]);
      const resumed = await cluster.stream({ resumeToken, resendCount: 1 }, [write(0, 'a')]);
      expect(resumed.error ?? resumed.outcomes[0]).to.be.oneOf(['UNKNOWN_TOPIC_ID', 'stored']);
    });
  });
});

describe('ProduceRecords', () => {
  scenario(
    'shares a producer between calls, which an invalid or expired one does not disturb',
    async (cluster, fixture) => {
      const invalid = { topic, partition: 0, records: [{ delayMs: -1 }] };
      const results = await Promise.all(
        numbers(40).map((value, at) =>
          failureOf(cluster.call(at === 20 ? invalid : write(0, value), at === 10 ? 3 : undefined)),
        ),
      );
      expect(results[20]).to.match(/INVALID_RECORD/);
      expect(results.filter((each) => each === 'no error')).to.have.length(38);
      for (const user of numbers(5)) await cluster.call(write(0, 'later'), undefined, `gateway-${user}`);
      const [described] = await fixture.admin.topics.describeProducers([{ topic, partition: 0 }]);
      expect(described!.producers).to.have.length(1);
    },
  );

  scenario('sends at once for a few callers, and every 5 ms for many', async (cluster, fixture) => {
    await cluster.call(write(0, 'first'));
    fixture.setRoundTrips({ clientMs: 0, nodesMs: 30 });
    const { router } = (fixture.hosts[2]!.node!.serving!.clients as SimListener).recordWriters;
    const turnsFor = async (callers: number): Promise<number> => {
      const first = router.turn;
      const calls = [];
      for (const user of numbers(callers)) {
        calls.push(cluster.call(write(0, user), undefined, `gateway-${user}`));
        await fixture.pause(1);
      }
      await fixture.pause(10);
      const turns = router.turn - first;
      await Promise.all(calls);
      return turns;
    };
    // The first calls create the producer IDs.
    await turnsFor(40);
    expect(await turnsFor(7)).to.be.within(5, 7);
    expect(await turnsFor(38)).to.be.within(12, 16);
  });

  scenario('has a status only if no record is stored, and schedules records', async (cluster, fixture) => {
    expect(await failureOf(cluster.call(write(0, LARGE, 'x')))).to.match(/MESSAGE_TOO_LARGE/);
    expect(await failureOf(cluster.call({ ...write(0, 'x'), topic: 'missing' }))).to.match(/does not exist/);
    const records = [{ ...record('later'), delayMs: 300 }, record('now'), record(LARGE), record('x')];
    expect(outcomes(await cluster.call({ topic, records }))).to.deep.equal([
      'stored',
      'stored',
      'MESSAGE_TOO_LARGE',
      'OPERATION_NOT_ATTEMPTED',
    ]);
    await fixture.pause(3_000);
    expect(await cluster.values()).to.deep.equal(['now', 'later']);
  });

  scenario('stores a record with an ID once, also without a key', async (cluster) => {
    const records = numbers(6).map((id) => ({ ...record(id), id }));
    for (const each of records.slice(0, 5)) await cluster.call({ topic, records: [each] });
    expect(outcomes(await cluster.call({ topic, records }))).to.deep.equal([
      ...numbers(5).fill('duplicate'),
      'stored',
    ]);
    expect(await cluster.values()).to.have.members(numbers(6));
  });

  scenario(
    'leaves a leader that has frozen after the commit, and stores the record once',
    async (cluster, fixture) => {
      await cluster.call(write(0, 'a'));
      let isFrozen = false;
      fixture.onCommitted((name) => {
        if (name !== topic || isFrozen) return;
        isFrozen = true;
        fixture.hosts[0]!.pause();
      });
      expect(await cluster.call(write(0, 'b'), 4_000)).to.deep.equal([
        { error: null, partition: 0, offset: 1, duplicate: false },
      ]);
      expect(isFrozen).to.equal(true);
      fixture.hosts[0]!.resume();
      await fixture.pause(500);
      expect(await cluster.values()).to.deep.equal(['a', 'b']);
    },
  );

  scenario(
    'does not refuse a record that was committed before its topic was deleted',
    async (cluster, fixture) => {
      await cluster.call(write(1, 'a'));
      let isFrozen = false;
      fixture.onCommitted((name) => {
        if (name !== topic || isFrozen) return;
        isFrozen = true;
        fixture.hosts[1]!.pause();
      });
      const failed = failureOf(cluster.call(write(1, 'b')));
      await fixture.until(() => isFrozen);
      const brokers = [cluster.address(0)];
      await new Admin({ ...fixture.main.options, brokers }).topics.delete(topic);
      expect(await failed).to.match(/REQUEST_TIMED_OUT.*may have been stored.*was deleted/);
      fixture.hosts[1]!.resume();
    },
  );

  scenario('fills a bounded queue exactly, and refuses the rest', async (cluster, fixture) => {
    const { brokers, clock, random, transport } = fixture.main.options;
    await connect(brokers, { clock, random, transport })
      .queue('jobs', { partitions: 1, maxBacklog: { jobs: 3 } })
      .add(0);
    await fixture.pause(1_000);
    const receipts = await cluster.call({ topic: 'jobs', records: numbers(4).map(record) });
    expect(outcomes(receipts)).to.deep.equal([
      'stored',
      'stored',
      'THROTTLING_QUOTA_EXCEEDED',
      'OPERATION_NOT_ATTEMPTED',
    ]);
  });
});
