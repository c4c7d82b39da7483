// CommitTransaction on three brokers: what a retry reports, what is refused, and how long a failure blocks
// others.
import { expect } from 'chai';
import { decodeDelivery, encodeDelivery, type RecordDelivery } from '@tidemark/api';
import { decodeUtf8, encodeUtf8, TidemarkError } from '@tidemark/core';
import { recordService } from '@tidemark/grpc';
import type { CommitTransactionRequest, ReceivedRecordOutput } from '@tidemark/messages';
import { BackedUpCluster, ClientFixture } from '@tidemark/simulation/fixtures';

const write = (topic: string, values: readonly string[], partition = 0) => ({
  topic,
  partition,
  records: values.map((value) => ({ value: encodeUtf8(value) })),
});

const numbered = (number: number, ...writes: ReturnType<typeof write>[]): CommitTransactionRequest => ({
  writes,
  sequence: { transactionalId: 'writer', number },
});

const connection = ({ main, network }: ClientFixture, broker: number) =>
  main.options.transport!(network.addresses[broker % 3]!);

/** Returns `committed`, `duplicate` or the error. */
const commit = (fixture: ClientFixture, broker: number, request: CommitTransactionRequest): Promise<string> =>
  connection(fixture, broker)
    .unary(recordService.CommitTransaction, request, { timeoutMs: 60_000 })
    .then(
      ({ duplicate }) => (duplicate ? 'duplicate' : 'committed'),
      (error: unknown) => TidemarkError.wrap(error).message,
    );

class Step {
  readonly stream;
  readonly records: ReceivedRecordOutput[] = [];
  token: Uint8Array = new Uint8Array();
  acknowledged = 0;

  constructor(fixture: ClientFixture, broker: number, resumeToken: Uint8Array = new Uint8Array()) {
    this.stream = connection(fixture, broker).stream(recordService.ConsumeRecords);
    this.stream.on('error', () => undefined);
    this.stream.on('data', ({ joined, records, acknowledged }) => {
      this.token = joined?.resumeToken ?? this.token;
      this.records.push(...(records?.records ?? []));
      this.acknowledged += acknowledged?.deliveryIds.length ?? 0;
    });
    this.stream.write({ join: { group: 'step', topics: ['in'], resumeToken } });
  }

  static async receive(fixture: ClientFixture, count: number, broker = 0, token?: Uint8Array): Promise<Step> {
    const step = new Step(fixture, broker, token);
    await fixture.until(() => step.records.length >= count);
    return step;
  }

  /** The request that copies the latest deliveries of these records. */
  copy(...values: string[]) {
    const deliveryIds = values.map(
      (text) => this.records.findLast(({ value }) => decodeUtf8(value!) === text)!.deliveryId,
    );
    return { writes: [write('out', values)], consumed: { resumeToken: this.token, deliveryIds } };
  }
}

/** The topic `in` has a, b and c in partition 0, with a marker before c, and x in partition 1. */
const scenario = (run: (fixture: ClientFixture) => Promise<void>) => () =>
  ClientFixture.run(
    async (fixture) => {
      await fixture.admin.topics.create({ name: 'in', partitions: 2 });
      await fixture.admin.topics.create({
        name: 'out',
        partitions: 1,
        configs: { 'max.message.bytes': '500' },
      });
      expect(await commit(fixture, 0, numbered(1, write('in', ['a', 'b']), write('in', ['x'], 1)))).to.equal(
        'committed',
      );
      expect(await commit(fixture, 1, numbered(2, write('in', ['c'])))).to.equal('committed');
      await run(fixture);
    },
    { maxEvents: 500_000 },
  );

/** Calls `act` when the next records are stored in `out`, which is before their transaction is decided. */
function whileOpen(fixture: ClientFixture, act: () => void): Promise<void> {
  let hasActed = false;
  return new Promise((resolve) => {
    fixture.onCommitted((topic) => {
      if (topic !== 'out' || hasActed) return;
      hasActed = true;
      act();
      resolve();
    });
  });
}

describe('CommitTransaction with a sequence', () => {
  it(
    'recognizes the last transaction after a restart, and refuses others that are not newer',
    scenario(async (fixture) => {
      await fixture.restartBrokers();
      await fixture.pause(3_000);
      expect(await commit(fixture, 2, numbered(2, write('in', ['c'])))).to.equal('duplicate');
      expect(await commit(fixture, 0, numbered(2, write('in', ['d'])))).to.include(
        'is 2, which had other records',
      );
      expect(await commit(fixture, 1, numbered(1, write('in', ['d'])))).to.include(
        'last committed number is 2',
      );
      expect(await fixture.values('in')).to.have.members(['a', 'b', 'c', 'x']);
    }),
  );

  it(
    'stores nothing if a record is refused, and names that record @extended',
    scenario(async (fixture) => {
      const values = ['1', '2', '3'].map((digit) => digit.repeat(300));
      const refused = numbered(3, write('in', ['d']), write('out', [...values, 'z'.repeat(600)]));
      expect(await commit(fixture, 0, refused)).to.match(/MESSAGE_TOO_LARGE.*writes\[1\].records\[3\]/);
      expect(await commit(fixture, 0, numbered(3, write('out', values)))).to.equal('committed');
      expect(await fixture.values('in')).not.to.include('d');
      expect(await fixture.values('out')).to.deep.equal(values);
    }),
  );

  it(
    'refuses invalid requests @extended',
    scenario(async (fixture) => {
      const writes = [write('out', ['d'])];
      for (const request of [
        { writes },
        numbered(3),
        numbered(-1, ...writes),
        { writes, sequence: { number: 3 } },
        { writes, consumed: { resumeToken: encodeUtf8('token') } },
        { ...numbered(3), writes: [{ topic: 'out', records: [{ id: 'd' }] }] },
      ])
        expect(await commit(fixture, 0, request)).to.include('INVALID_REQUEST');
      expect(await commit(fixture, 0, numbered(3, write('out', ['d'], 7)))).to.include('partition 7');
    }),
  );

  it(
    'commits one of several concurrent attempts @extended',
    scenario(async (fixture) => {
      const attempts = [0, 1, 2].map((broker) => commit(fixture, broker, numbered(3, write('out', ['d']))));
      expect(await Promise.all(attempts)).to.have.members(['committed', 'duplicate', 'duplicate']);
      expect(await fixture.values('out')).to.deep.equal(['d']);
    }),
  );

  it(
    'commits although a quota delays it beyond its first timeout @extended',
    scenario(async (fixture) => {
      await fixture.admin.security.alterQuotas({ user: 'ANONYMOUS' }, { producer_byte_rate: 200 });
      const values = Array.from({ length: 6 }, (_, at) => `${at}`.repeat(300));
      expect(await commit(fixture, 0, numbered(3, write('out', values)))).to.equal('committed');
      expect(await fixture.values('out')).to.deep.equal(values);
    }),
  );
});

describe('CommitTransaction with consumed records', () => {
  it(
    'neither repeats nor skips a record, and tells the stream',
    scenario(async (fixture) => {
      const step = await Step.receive(fixture, 4);
      expect(await commit(fixture, 1, step.copy('a', 'c'))).to.include('omits a record');
      expect(await commit(fixture, 1, step.copy('b'))).to.include('are not acknowledged');
      const both = [commit(fixture, 1, step.copy('a')), commit(fixture, 2, step.copy('x'))];
      expect(await Promise.all(both)).to.deep.equal(['committed', 'committed']);
      await fixture.pause(100);
      expect(step.acknowledged).to.equal(2);
      expect(await commit(fixture, 2, step.copy('a'))).to.equal('duplicate');
      expect(await commit(fixture, 2, { ...step.copy('a'), writes: [] })).to.include('already acknowledged');
      expect(await commit(fixture, 2, step.copy('a', 'b'))).to.include('already acknowledged');
      step.stream.write({ acknowledge: { deliveryIds: step.copy('b').consumed.deliveryIds } });
      expect(await commit(fixture, 0, step.copy('c'))).to.equal('committed');
      expect(await fixture.values('out')).to.have.members(['a', 'x', 'c']);
    }),
  );

  it(
    'refuses a former owner, but tells it what it has committed @extended',
    scenario(async (fixture) => {
      const first = await Step.receive(fixture, 4);
      expect(await commit(fixture, 1, first.copy('a'))).to.equal('committed');
      const resumed = await Step.receive(fixture, 3, 1, first.token);
      expect(await commit(fixture, 2, first.copy('b'))).to.include('FENCED_INSTANCE_ID');
      resumed.stream.end();
      const next = await Step.receive(fixture, 3, 2);
      expect(await commit(fixture, 0, next.copy('b'))).to.equal('committed');
      expect(await commit(fixture, 0, resumed.copy('b'))).to.include('UNKNOWN_MEMBER_ID');
      expect(await commit(fixture, 0, first.copy('a'))).to.equal('duplicate');
      expect(await fixture.values('out')).to.deep.equal(['a', 'b']);
    }),
  );

  it(
    'commits the same records again after the group was moved back @extended',
    scenario(async (fixture) => {
      const step = await Step.receive(fixture, 4);
      expect(await commit(fixture, 1, step.copy('a', 'b', 'c', 'x'))).to.equal('committed');
      await fixture.pause(200);
      await fixture.admin.groups.seek(
        'step',
        [0, 1].map((partition) => ({ topic: 'in', partition, to: 'start' as const })),
      );
      await fixture.until(() => step.records.length === 8);
      expect(await commit(fixture, 1, step.copy('a', 'b', 'c', 'x'))).to.equal('committed');
      expect(await fixture.values('out')).to.have.length(8);
    }),
  );

  it(
    'refuses a delivery whose record the partition has lost @extended',
    scenario(async (fixture) => {
      await fixture.restartBrokers();
      await fixture.pause(3_000);
      const step = await Step.receive(fixture, 4);
      const { consumed } = step.copy('a');
      const lost = encodeDelivery({
        ...decodeDelivery('id', consumed.deliveryIds[0]!),
        offset: 50,
      });
      expect(await commit(fixture, 1, { consumed: { ...consumed, deliveryIds: [lost] } })).to.include(
        'has lost the record',
      );
      expect(await commit(fixture, 1, step.copy('a'))).to.equal('committed');
    }),
  );

  it(
    'refuses a delivery ID beyond the end of the log, whatever its leader epoch is @extended',
    scenario(async (fixture) => {
      const step = await Step.receive(fixture, 4);
      const { consumed } = step.copy('a');
      const real = decodeDelivery('id', consumed.deliveryIds[0]!) as RecordDelivery;
      for (const [broker, leaderEpoch] of [real.leaderEpoch, -1, 99].entries()) {
        const deliveryIds = [encodeDelivery({ ...real, leaderEpoch, offset: 5 })];
        expect(await commit(fixture, broker, { consumed: { ...consumed, deliveryIds } })).to.include(
          'ends at 5',
        );
      }
      expect(await commit(fixture, 1, step.copy('a'))).to.equal('committed');
    }),
  );

  it(
    'continues after records that retention has deleted @extended',
    scenario(async (fixture) => {
      const first = await Step.receive(fixture, 4);
      await fixture.admin.topics.deleteRecords([{ topic: 'in', partition: 0, beforeOffset: 2 }]);
      const resumed = await Step.receive(fixture, 2, 1, first.token);
      expect(await commit(fixture, 2, resumed.copy('c'))).to.equal('committed');
    }),
  );

  it('repeats nothing after a restore @extended', async () => {
    let step: Step;
    const lost = await BackedUpCluster.run(async (cluster) => {
      const { fixture } = cluster;
      await cluster.createTopics(['in', 'out']);
      await commit(fixture, 0, numbered(1, write('in', ['a', 'b'])));
      step = await Step.receive(fixture, 2);
      expect(await commit(fixture, 1, step.copy('a'))).to.equal('committed');
      await cluster.backUp();
      expect(await commit(fixture, 1, step.copy('b'))).to.equal('committed');
      await cluster.upload();
    });
    await lost.restored(async ({ fixture }) => {
      expect(await commit(fixture, 1, step.copy('b'))).to.include('UNKNOWN_MEMBER_ID');
      const resumed = await Step.receive(fixture, 1, 0, step.token);
      step.token = resumed.token;
      expect(await commit(fixture, 1, step.copy('a'))).to.include('already acknowledged');
      expect(await commit(fixture, 1, resumed.copy('b'))).to.equal('committed');
      expect(await fixture.values('out')).to.deep.equal(['a', 'b']);
    });
  });

  for (const broker of [0, 1, 2]) {
    for (const moment of ['joins', 'markers']) {
      it(
        `does not wait for killed broker ${broker} to answer ${moment} @extended`,
        scenario(async (fixture) => {
          await fixture.admin.topics.create({ name: 'wide', partitions: 3 });
          await fixture.pause(500);
          const writes = [0, 1, 2].map((partition) => write('wide', ['w'], partition));
          let stage = 'joins';
          let isKilled = false;
          fixture.onCommitted((topic) => {
            if (topic === 'wide') stage = 'markers';
            if (topic !== '__transaction_state' || stage !== moment || isKilled) return;
            isKilled = true;
            // The broker first sends its response, and then takes requests without answering them.
            fixture.main.clock.after(0, () => fixture.hosts[broker]!.pause());
            fixture.main.clock.after(100, () => fixture.hosts[broker]!.end('kill'));
          });
          const startMs = fixture.nowMs;
          expect(await commit(fixture, broker + 1, numbered(3, ...writes))).to.equal('committed');
          expect(await commit(fixture, broker + 1, numbered(4, ...writes))).to.equal('committed');
          expect(fixture.nowMs - startMs).to.be.below(3_000);
        }),
      );
    }

    it(
      `ignores the attempt of frozen broker ${broker} after later transactions @extended`,
      scenario(async (fixture) => {
        const step = await Step.receive(fixture, 4, broker + 1);
        const frozen = commit(fixture, broker, step.copy('a'));
        await whileOpen(fixture, () => fixture.hosts[broker]!.pause());
        expect(await commit(fixture, broker + 1, step.copy('a'))).to.equal('committed');
        expect(await commit(fixture, broker + 2, step.copy('b'))).to.equal('committed');
        fixture.hosts[broker]!.resume();
        expect(await frozen).not.to.equal('committed');
        expect(await fixture.values('out')).to.deep.equal(['a', 'b']);
      }),
    );

    it(
      `ends the transaction of killed broker ${broker} with a retry @extended`,
      scenario(async (fixture) => {
        const step = await Step.receive(fixture, 4, broker);
        void commit(fixture, broker, step.copy('a', 'x'));
        await whileOpen(fixture, () => fixture.hosts[broker]!.end('kill'));
        const killedMs = fixture.nowMs;
        expect(await commit(fixture, broker + 1, step.copy('a', 'x'))).to.equal('committed');
        expect(fixture.nowMs - killedMs).to.be.below(2_500);
        expect(await fixture.values('out')).to.deep.equal(['a', 'x']);
      }),
    );

    it(
      `ends the transaction of killed broker ${broker} without a retry @extended`,
      scenario(async (fixture) => {
        const step = await Step.receive(fixture, 4, broker);
        void commit(fixture, broker, step.copy('a', 'x'));
        await whileOpen(fixture, () => fixture.hosts[broker]!.end('kill'));
        const killedMs = fixture.nowMs;
        const resumed = await Step.receive(fixture, 4, broker + 1, step.token);
        expect(await commit(fixture, broker + 2, resumed.copy('x'))).to.equal('committed');
        expect(fixture.nowMs - killedMs).to.be.below(3_500);
        await fixture.pause(killedMs + 4_000 - fixture.nowMs);
        expect(await fixture.values('out')).to.deep.equal(['x']);
      }),
    );
  }
});
