import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import type { Partition } from '../src/partition.ts';
import { Production } from '../src/produce/production.ts';
import type { ProduceOutcome, ProduceRequest } from '../src/requests.ts';

const outcome = (partition: number) => ({ partition }) as ProduceOutcome;
const partition = (index: number) => ({ index }) as unknown as Partition;

describe('the results of a produce request', () => {
  let clock: SimClock;
  let production: Production;
  let outcomes: readonly ProduceOutcome[] | undefined;
  let isReleased: boolean;

  beforeEach(() => {
    clock = new SimClock();
    const request = { acks: 'all', timeoutMs: 100, partitions: [{}, {}, {}] };
    production = new Production(clock, request as unknown as ProduceRequest);
    [outcomes, isReleased] = [undefined, false];
    void production.outcomes.then((all) => (outcomes = all));
    void production.released.then(() => (isReleased = true));
  });

  it('keep the order of the request, and leave no timer behind', async () => {
    production.appended(0, partition(0));
    production.rejected(1, outcome(1));
    production.appended(2, partition(2));
    production.settled(2, outcome(2));
    production.settled(0, outcome(0));
    await clock.advance(0);
    expect(outcomes).to.deep.equal([0, 1, 2].map(outcome));
    expect(clock.pending).to.equal(0);
  });

  it('time out after the last append, while a pending write keeps its bytes', async () => {
    production.appended(0, partition(0));
    production.settled(0, outcome(0));
    production.done();
    production.rejected(1, outcome(1));
    await clock.advance(1_000);
    production.appended(2, partition(2));
    await clock.advance(99);
    expect(outcomes).to.equal(undefined);
    await clock.advance(1);
    production.settled(2, outcome(2));
    const errors = outcomes?.map(({ failure }) => failure?.error);
    expect([errors, isReleased]).to.deep.equal([[undefined, undefined, 'REQUEST_TIMED_OUT'], false]);
    production.done();
    await clock.advance(0);
    expect(isReleased).to.equal(true);
  });
});
