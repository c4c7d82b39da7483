import { expect } from 'chai';
import type { BrokerEpoch, BrokerId } from '@tidemark/core';
import { isWitness, MAX_WITNESSES, UnreachableBrokers, type MetadataImage } from '@tidemark/controller';
import { TestCluster } from './cluster.ts';

const TIMEOUT_MS = 1_200;
const SESSION_MS = 9_000;
const id = (broker: number): BrokerId => broker as BrokerId;

/**
 * The controller runs on broker 1. `silentMs` contains the measurements of its own node; brokers without an
 * entry were never probed.
 */
class Fixture {
  readonly unreachable = new UnreachableBrokers(TIMEOUT_MS, SESSION_MS);
  readonly silentMs = new Map<number, number>();
  readonly image: MetadataImage;

  constructor(brokers: number) {
    this.image = TestCluster.withBrokers(brokers).image;
    for (let broker = 2; broker <= brokers; broker++) this.silentMs.set(broker, 0);
  }

  epoch(broker: number): BrokerEpoch {
    return this.image.broker(broker)!.epoch;
  }

  accuses(witness: number, silent: readonly number[], nowMs = 0): void {
    const reported = silent.map((broker) => ({ brokerId: id(broker), brokerEpoch: this.epoch(broker) }));
    this.unreachable.reported(id(witness), reported, nowMs);
  }

  brokersToFence(nowMs = 0): readonly number[] {
    const own = { silentMs: (broker: BrokerId) => this.silentMs.get(broker) };
    return this.unreachable.brokersToFence(this.image, id(1), own, nowMs);
  }
}

describe('an unresponsive broker', () => {
  it('is fenced if neither the controller nor the other broker can reach it', () => {
    const fixture = new Fixture(3);
    fixture.silentMs.set(2, TIMEOUT_MS);
    expect(fixture.brokersToFence(), 'only the controller').to.deep.equal([]);
    fixture.accuses(3, [2]);
    expect(fixture.brokersToFence()).to.deep.equal([2]);
  });

  it('is not fenced if the controller can reach it and only one follower cannot', () => {
    const fixture = new Fixture(3);
    fixture.accuses(3, [2]);
    expect(fixture.brokersToFence()).to.deep.equal([]);
  });

  it('is fenced if most other brokers cannot reach it, even if the controller can', () => {
    const fixture = new Fixture(6);
    for (const witness of [3, 4]) fixture.accuses(witness, [2]);
    expect(fixture.brokersToFence()).to.deep.equal([]);
    fixture.accuses(5, [2]);
    expect(fixture.brokersToFence()).to.deep.equal([2]);
  });

  it('is not fenced on the report of a broker that the controller cannot reach', () => {
    const fixture = new Fixture(3);
    fixture.silentMs.set(2, TIMEOUT_MS).set(3, TIMEOUT_MS / 2);
    fixture.accuses(3, [2]);
    expect(fixture.brokersToFence()).to.deep.equal([]);
  });

  it('is not fenced before its session expires in a cluster of two', () => {
    const fixture = new Fixture(2);
    fixture.silentMs.set(2, 10 * TIMEOUT_MS);
    expect(fixture.brokersToFence()).to.deep.equal([]);
  });

  it('is not fenced on reports that are old, withdrawn or about another incarnation', () => {
    const fixture = new Fixture(3);
    fixture.silentMs.set(2, TIMEOUT_MS);
    fixture.accuses(3, [2], 0);
    expect(fixture.brokersToFence(TIMEOUT_MS), 'old').to.deep.equal([]);
    fixture.accuses(3, [2], TIMEOUT_MS);
    fixture.accuses(3, [], TIMEOUT_MS);
    expect(fixture.brokersToFence(TIMEOUT_MS), 'withdrawn').to.deep.equal([]);
    const brokerEpoch = (fixture.epoch(2) - 1) as BrokerEpoch;
    fixture.unreachable.reported(id(3), [{ brokerId: id(2), brokerEpoch }], TIMEOUT_MS);
    expect(fixture.brokersToFence(TIMEOUT_MS), 'the previous incarnation').to.deep.equal([]);
  });

  it('stays fenced longer each time, but not after a restart', () => {
    const fixture = new Fixture(3);
    const fence = (nowMs: number): void => {
      fixture.silentMs.set(2, TIMEOUT_MS);
      fixture.accuses(3, [2], nowMs);
      expect(fixture.brokersToFence(nowMs)).to.deep.equal([2]);
    };
    const waitMs = (nowMs: number): number => {
      let waited = 0;
      while (!fixture.unreachable.mayServe(id(2), fixture.epoch(2), nowMs + waited)) waited += 100;
      return waited;
    };
    fence(0);
    expect(fixture.unreachable.mayServe(id(2), (fixture.epoch(2) + 1) as BrokerEpoch, 0)).to.equal(true);
    expect(waitMs(0)).to.equal(1_200);
    fence(5_000);
    expect(waitMs(5_000)).to.equal(2_400);
    for (const nowMs of [10_000, 20_000, 30_000]) fence(nowMs);
    expect(waitMs(30_000), 'at most one session timeout').to.equal(SESSION_MS);
    fence(1_000_000);
    expect(waitMs(1_000_000), 'forgiven').to.equal(1_200);
  });
});

describe('the witnesses of a broker', () => {
  const brokers = Array.from({ length: 40 }, (_, at) => id(at + 1));
  const witnessesOf = (broker: BrokerId, among: readonly BrokerId[]): readonly BrokerId[] =>
    among.filter((other) =>
      isWitness(
        { id: other },
        { id: broker },
        among.map((each) => ({ id: each })),
      ),
    );

  it('are all other brokers in a small cluster and a fixed number in a large one', () => {
    expect(witnessesOf(id(1), brokers.slice(0, 4))).to.deep.equal([2, 3, 4]);
    for (const broker of brokers) expect(witnessesOf(broker, brokers).length).to.equal(MAX_WITNESSES);
  });

  it('change by one when one of them is removed', () => {
    const before = witnessesOf(id(1), brokers);
    const after = witnessesOf(
      id(1),
      brokers.filter((broker) => broker !== before[0]),
    );
    expect(after.filter((witness) => before.includes(witness)).length).to.equal(MAX_WITNESSES - 1);
  });
});
