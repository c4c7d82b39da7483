// The ledger of the soak test must find planted losses, repeats and changes of order.
import { expect } from 'chai';
import { DEADLINE_MS, Ledger } from '../../../tools/chaos/soak/ledger.ts';

describe('the ledger of the soak test', () => {
  let nowMs: number;
  let found: string[];
  let ledger: Ledger;

  beforeEach(() => {
    [nowMs, found] = [0, []];
    ledger = new Ledger(
      'jobs',
      () => nowMs,
      (violation) => found.push(violation.split(' ').slice(0, 3).join(' ')),
    );
  });

  const acknowledge = () => ledger.write(() => Promise.resolve());
  const fail = () => ledger.write(() => Promise.reject(new Error('timeout'))).catch(() => undefined);
  const abort = () => ledger.write(() => Promise.resolve('aborted'));

  it('accepts effects in any order, before the acknowledgement, and of failed writes', async () => {
    await Promise.all([acknowledge(), fail(), fail(), abort()]);
    nowMs = DEADLINE_MS - 1;
    ledger.check();
    const acknowledging = acknowledge();
    ledger.see(4);
    await acknowledging;
    ledger.see(1);
    ledger.see(0);
    nowMs++;
    ledger.check();
    expect(found).to.deep.equal([]);
    expect(ledger.outstanding).to.equal(0);
  });

  it('reports a loss, a write that never ends and a load without progress, each once', async () => {
    await acknowledge();
    void ledger.write(() => new Promise(() => undefined));
    expect(ledger.outstanding).to.equal(2);
    nowMs = DEADLINE_MS;
    ledger.check();
    ledger.check();
    expect(found).to.deep.equal(['lost: jobs 0', 'hanging: jobs 1', 'no-progress: jobs has']);
  });

  it('reports a second effect, and an effect before or after an abort', async () => {
    await Promise.all([acknowledge(), abort()]);
    for (const number of [0, 0, 1]) ledger.see(number);
    const aborting = abort();
    ledger.see(2);
    await aborting;
    expect(found).to.deep.equal(['repeated: jobs 0', 'repeated: jobs 1', 'aborted-read: jobs 2']);
  });

  it('reports effects that are out of order only if they have the same key', async () => {
    await Promise.all([acknowledge(), acknowledge(), acknowledge()]);
    ledger.see(2, 'a');
    ledger.see(0, 'b');
    ledger.see(1, 'a');
    expect(found).to.deep.equal(['reordered: jobs 1']);
  });
});
