// `consumer.run`: order within a partition, the limit on parallel partitions, and records in progress.
import { expect } from 'chai';
import { quiet, until } from '../fakes/test-clock.ts';
import { numbered, rejection, startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario, cooperative, partitionsOf } from '../group/group-scenario.ts';

describe('consumer.run', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  beforeEach(async () => {
    fixture = await startFixture(2);
    scenario = new GroupScenario(fixture);
  });
  afterEach(() => fixture.stop());

  /** Handlers that wait until the test releases them. */
  class Gate {
    readonly waiting: { readonly value: string; readonly go: () => void }[] = [];

    hold(value: string): Promise<void> {
      return new Promise((go) => this.waiting.push({ value, go }));
    }

    release(value: string): void {
      const at = this.waiting.findIndex((each) => each.value === value);
      this.waiting.splice(at, 1)[0]!.go();
    }
  }

  it('processes each partition in order, and at most `concurrency` partitions at a time', async () => {
    for (const partition of [0, 1, 2, 3]) scenario.place(partition, ...numbered(5, `p${partition}-`));
    const one = scenario.member();
    one.subscribe(['orders']);
    const seen: string[] = [];
    let [now, most] = [0, 0];
    const running = one.run({
      concurrency: 3,
      eachMessage: async ({ value }) => {
        now += 1;
        most = Math.max(most, now);
        await quiet(3);
        seen.push(value!);
        now -= 1;
      },
    });
    await until(() => seen.length === 20);
    await one.close();
    await running;
    expect(most).to.equal(3);
    for (const partition of [0, 1, 2, 3]) {
      const values = seen.filter((value) => value.startsWith(`p${partition}-`));
      expect(values).to.deep.equal(numbered(5, `p${partition}-`));
      expect(scenario.committed(partition)).to.equal(5);
    }
  });

  it('finishes the current record of a revoked partition and drops the rest', async () => {
    for (const partition of [0, 1, 2, 3]) scenario.place(partition, ...numbered(5, `p${partition}-`));
    const gate = new Gate();
    const [one, two] = [scenario.member(cooperative), scenario.member(cooperative)];
    one.subscribe(['orders']);
    const running = one.run({ concurrency: 4, eachMessage: ({ value }) => gate.hold(value!) });
    await until(() => gate.waiting.length === 4);
    two.subscribe(['orders']);
    await scenario.pass(9000);
    expect(partitionsOf(one), 'four records in progress').to.deep.equal([0, 1, 2, 3]);
    for (const partition of [0, 1, 2, 3]) gate.release(`p${partition}-0`);
    await scenario.settles(one, two);
    const kept = partitionsOf(one);
    const gone = [0, 1, 2, 3].filter((partition) => !kept.includes(partition));
    expect(gate.waiting.map(({ value }) => value).sort()).to.deep.equal(
      kept.map((partition) => `p${partition}-1`),
    );
    for (const partition of gone) expect(scenario.committed(partition)).to.equal(1);
    const records = await scenario.read(two, 8);
    for (const partition of gone) {
      const values = records.filter((record) => record.partition === partition).map(({ value }) => value);
      expect(values).to.deep.equal(numbered(5, `p${partition}-`).slice(1));
    }
    for (const { value } of [...gate.waiting]) gate.release(value);
    await quiet();
    const stopping = one.close();
    await until(() => gate.waiting.length > 0);
    for (const { value } of [...gate.waiting]) gate.release(value);
    await stopping;
    await running;
  });

  it('fails with the error of a handler, and delivers the record again', async () => {
    scenario.place(0, 'a', 'b', 'c');
    const one = scenario.member();
    one.subscribe(['orders']);
    const seen: string[] = [];
    const handler = (fails: boolean) => ({
      eachMessage: ({ value }: { value: string | null }) => {
        if (fails && value === 'b') throw new Error('no room for b');
        seen.push(value!);
      },
    });
    expect((await rejection(one.run(handler(true)))).message).to.equal('no room for b');
    await scenario.pass(6000);
    expect(scenario.committed()).to.equal(1);
    const stop = new AbortController();
    const running = one.run({ ...handler(false), signal: stop.signal });
    await until(() => seen.length === 3);
    stop.abort();
    await running;
    expect(seen).to.deep.equal(['a', 'b', 'c']);
  });

  it('delivers whole batches, of which a handler may commit a part', async () => {
    scenario.place(0, ...numbered(10));
    const one = scenario.member();
    one.subscribe(['orders']);
    const gate = new Gate();
    const running = one.run({
      eachBatch: async (batch, { done }) => {
        done(batch.firstOffset + 4);
        await gate.hold('half');
      },
    });
    await until(() => gate.waiting.length === 1);
    await scenario.pass(6000);
    expect(scenario.committed()).to.equal(4);
    gate.release('half');
    await quiet();
    await one.close();
    await running;
    expect(scenario.committed()).to.equal(10);
  });

  it('loses its partitions if a handler exceeds max.poll.interval.ms, and rejoins afterwards', async () => {
    scenario.place(0, 'a', 'b');
    const gate = new Gate();
    const one = scenario.member({ 'max.poll.interval.ms': 30_000 });
    one.subscribe(['orders']);
    const running = one.run({ eachMessage: ({ value }) => gate.hold(value!) });
    await until(() => gate.waiting.length === 1);
    await scenario.pass(33_000);
    expect(one.events.some(({ type }) => type === 'lost')).to.equal(true);
    expect(partitionsOf(one)).to.deep.equal([]);
    gate.release('a');
    await scenario.settles(one);
    await until(() => gate.waiting.length === 1);
    expect(gate.waiting[0]!.value, 'the record was not committed').to.equal('a');
    gate.release('a');
    await until(() => gate.waiting.length === 1);
    gate.release('b');
    await one.close();
    await running;
  });

  it('rejects a missing handler and an invalid concurrency', async () => {
    const one = scenario.member();
    expect((await rejection(one.run({}))).message).to.match(/eachMessage or eachBatch/);
    expect((await rejection(one.run({ eachMessage: () => undefined, concurrency: 0 }))).message).to.match(
      /concurrency/,
    );
  });
});
