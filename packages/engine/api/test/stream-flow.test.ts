// How much a ProduceRecordStream reads ahead, and how much of that it has on the way to the logs.
import { expect } from 'chai';
import { recordService } from '@tidemark/grpc';
import { ClientFixture, ResumingProducer, type SimListener } from '@tidemark/simulation/fixtures';
import { FlightLimit } from '../src/requests/records/flight-limit.ts';

const MIB = 1024 * 1024;
const WRITE_COUNT = 96;
const records = [{ value: new Uint8Array(128 * 1024) }];
const [bulk, quiet] = ['jobs-bulk', 'jobs-quiet'];

/** Sends 12 MiB through the third broker to partitions of the first one, which cannot commit them. */
function stuckStream(
  bufferBytes: number,
  check: (fixture: ClientFixture, producer: ResumingProducer) => Promise<void>,
): Promise<void> {
  const scenario = async (fixture: ClientFixture): Promise<void> => {
    const ids = fixture.hosts.map(({ id }) => id);
    await fixture.admin.topics.create({ name: bulk, assignments: Array.from({ length: 32 }, () => ids) });
    await fixture.admin.topics.create({ name: quiet, assignments: [ids.slice(1).toReversed()] });
    await fixture.pause(200);
    fixture.stopReplicationFrom(fixture.hosts[0]!);
    const producer = new ResumingProducer(fixture.process('gateway-ann'), { topics: [bulk] });
    for (let at = 0; at < WRITE_COUNT; at++) producer.write({ topic: bulk, partition: at % 32, records });
    void producer.connect(fixture.network.addresses[2]!);
    await fixture.pause(200);
    await check(fixture, producer);
  };
  const brokerSettings = [`client.buffer.max.bytes=${bufferBytes}`];
  return ClientFixture.run(scenario, { segmentBytes: 4 * MIB, hasDefaultTimeouts: true, brokerSettings });
}

function heldMib({ hosts }: ClientFixture): number {
  const { context } = hosts[2]!.node!.serving!.clients as SimListener;
  return context.memoryShares.data.write.buffers.usedBytes / MIB;
}

describe('a ProduceRecordStream whose partitions are stuck', () => {
  it('is read as far as the memory allows, but sends the leader only a part @extended', () =>
    stuckStream(512 * MIB, async (fixture, producer) => {
      // A record is charged for its message and its batch.
      expect(heldMib(fixture)).to.be.at.least(24);
      let sentBytes = 0;
      for (let partition = 0; partition < 32; partition++)
        sentBytes += fixture.hosts[0]!.fileSizes(`${bulk}-${partition}`, '.log').writtenBytes;
      expect(sentBytes / MIB).to.be.within(2, 3);
      fixture.healLinks();
      await fixture.until(() => producer.receipts.length === WRITE_COUNT);
    }));

  it('leaves memory for the other calls of its client @extended', () =>
    stuckStream(64 * MIB, async (fixture) => {
      expect(heldMib(fixture)).to.be.within(4, 4.5);
      const connection = fixture.process('gateway-ann').options.transport!(fixture.network.addresses[2]!);
      const request = { topic: quiet, records };
      const { receipts } = await connection.unary(recordService.ProduceRecords, request, { timeoutMs: 500 });
      expect(receipts[0]!.offset).to.equal(0);
    }));
});

describe('the limit of the batches in flight', () => {
  /** Four writers that each send 1 MiB when it is their turn. */
  function setUp() {
    const scheduled: (() => void)[] = [];
    const router = { schedule: (sender: () => void) => void scheduled.push(sender), isFlushFull: false };
    const flight = new FlightLimit(router);
    const sent: string[] = [];
    const schedule = (name: string): void =>
      flight.schedule(() => {
        sent.push(name);
        flight.add(MIB);
      });
    for (const name of ['a', 'b', 'c', 'd']) schedule(name);
    const flush = (): string[] => {
      for (const sender of scheduled.splice(0)) sender();
      return sent.splice(0);
    };
    return { router, flight, schedule, flush };
  }

  it('lets writers take turns, and leaves them for the next flush if one is full', () => {
    const { router, flight, schedule, flush } = setUp();
    expect(flush()).to.deep.equal(['a', 'b']);
    flight.remove(MIB, 3);
    schedule('a');
    router.isFlushFull = true;
    expect(flush()).to.deep.equal([]);
    router.isFlushFull = false;
    expect(flush()).to.deep.equal(['c']);
  });

  it('grows with the shortest round trip, but not with the delay of a queue', () => {
    const { flight, schedule, flush } = setUp();
    flush();
    flight.remove(MIB, 60);
    expect(flush()).to.deep.equal(['c', 'd']);
    flight.remove(MIB, 3);
    flight.remove(0, 500);
    schedule('a');
    expect(flush()).to.deep.equal([]);
  });
});
