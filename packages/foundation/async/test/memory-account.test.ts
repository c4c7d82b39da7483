import { expect } from 'chai';
import fc from 'fast-check';
import {
  MEMORY_WAIT_MS,
  MemoryShare,
  NodeMemory,
  type AccountOptions,
  type MemoryAccount,
} from '../src/index.ts';
import { ManualClock, settled } from './manual-clock.ts';

const MB = 1_000_000;

/** A node with 10 MB of each kind. */
function scene() {
  const clock = new ManualClock();
  const node = new NodeMemory(clock, { heapBytes: 10 * MB, bufferBytes: 10 * MB });
  const events: string[] = [];
  const open = (parent: string | MemoryAccount, name: string, heapMb = 0, shares?: MemoryShare[]) => {
    const options: AccountOptions = {
      shares,
      end: () => {
        events.push(`${name} ended`);
        account.close();
      },
    };
    const account: MemoryAccount =
      typeof parent === 'string' ? node.open(parent, options) : parent.open(options);
    expect(account.tryCharge(heapMb * MB)).to.equal(true);
    const wait = (mb: number): void =>
      void account
        .wait(mb * MB)
        .then((isGranted) => events.push(`${name} ${isGranted ? 'granted' : 'refused'}`));
    return { account, wait };
  };
  return { clock, node, events, open };
}

describe('MemoryAccount', () => {
  it('charges both kinds or neither, and never more than the limit', async () => {
    const { node, open } = scene();
    const { account } = open('ann', 'a');
    expect(account.tryCharge(MB, 10 * MB + 1)).to.equal(false);
    expect(await account.wait(10 * MB + 1)).to.equal(false);
    expect(account.tryCharge(10 * MB, 10 * MB)).to.equal(true);
    expect(account.tryCharge(0, 1)).to.equal(false);
    expect(account.shortageError(0, 1).message).to.contain(
      '10000000 of the 10000000 bytes that client.buffer.max.bytes',
    );
    expect(node.refusedCounts).to.deep.equal({ heap: 0, buffers: 1 });
  });

  it('throws and counts the shortage of a demand that does not fit, and charges nothing for it', () => {
    const { node, open } = scene();
    const { account } = open('ann', 'a');
    account.demandOrThrow(MB, 8 * MB);
    expect(() => account.demandOrThrow(MB, MB, 0.2)).to.throw(/THROTTLING_QUOTA_EXCEEDED.*client\.buffer/);
    expect([account.heapBytes, account.bufferBytes]).to.deep.equal([MB, 8 * MB]);
    expect(node.refusedCounts).to.deep.equal({ heap: 0, buffers: 1 });
  });

  it('releases all descendants when it is closed, except while they are held', () => {
    const { node, open } = scene();
    const connection = open('ann', 'connection', 1).account;
    open(connection, 'idle', 2);
    const writing = open(connection, 'writing', 3).account;
    writing.open().tryCharge(MB);
    writing.hold();
    connection.close();
    expect(node.owners.get('ann')!.sum().heapBytes).to.equal(4 * MB);
    writing.unhold();
    writing.release(3 * MB);
    expect([writing.tryCharge(1), writing.open().tryCharge(1)]).to.deep.equal([false, false]);
    expect([node.total.heap.usedBytes, node.owners.size]).to.deep.equal([0, 0]);
  });

  it('reports once that it is free, but not while it is held', () => {
    const connection = scene().open('ann', 'connection').account;
    const call = connection.open();
    const events: string[] = [];
    call.onFree(() => events.push('free'));
    call.hold();
    connection.close();
    expect(events).to.deep.equal([]);
    call.unhold();
    call.close();
    call.onFree(() => events.push('late'));
    expect(events).to.deep.equal(['free', 'late']);
  });

  it('ends no call for the time in which the node did not listen', async () => {
    const { clock, node, events, open } = scene();
    const listening = (node.waitClock = new ManualClock());
    open('ann', 'large', 9);
    open('bob', 'small').wait(2);
    await clock.advance(10 * MEMORY_WAIT_MS);
    expect(events).to.deep.equal([]);
    await listening.advance(MEMORY_WAIT_MS);
    expect(events).to.deep.equal(['large ended', 'small granted']);
  });

  it('moves to another owner with its charges', () => {
    const { node, open } = scene();
    open('10.0.0.1', 'connection', 1).account.assignTo('ann');
    expect([...node.owners].map(([name, owner]) => [name, owner.sum().heapBytes])).to.deep.equal([
      ['ann', MB],
    ]);
  });

  it('serves waiters in order, and lets only small charges pass them', async () => {
    const { clock, events, open } = scene();
    const { account } = open('ann', 'a', 8);
    open('bob', 'large').wait(5);
    open('bob', 'medium').wait(1);
    expect([account.tryCharge(MB), account.tryCharge(1000)]).to.deep.equal([false, true]);
    account.release(5 * MB);
    await settled();
    expect(events).to.deep.equal(['large granted', 'medium granted']);
    expect(clock.timerCount).to.equal(0);
  });

  it('serves the next waiter when the first one is closed', async () => {
    const { events, open } = scene();
    open('ann', 'a', 8);
    const large = open('bob', 'large');
    large.wait(5);
    open('bob', 'medium').wait(1);
    large.account.close();
    await settled();
    expect(events).to.deep.equal(['large refused', 'medium granted']);
  });
});

describe('a shortage of memory', () => {
  it('ends the largest call of the largest owner after a second, and no more calls than necessary', async () => {
    const { clock, events, open } = scene();
    open('ann', 'largest call', 4);
    const connection = open('bob', 'connection').account;
    for (const [index, mb] of [1, 2, 1, 1.5].entries()) open(connection, `bob ${index}`, mb);
    open('eve', 'eve').wait(2);
    await clock.advance(MEMORY_WAIT_MS - 1);
    expect(events).to.deep.equal([]);
    await clock.advance(10 * MEMORY_WAIT_MS);
    expect(events).to.deep.equal(['bob 1 ended', 'eve granted']);
  });

  it('ends the waiting call if it would be the largest', async () => {
    const { clock, events, open } = scene();
    open('ann', 'a', 4);
    open('bob', 'b', 1).wait(6);
    await clock.advance(MEMORY_WAIT_MS);
    expect(events).to.deep.equal(['b ended', 'b refused']);
  });

  it('gives an ended call a second to release what it holds', async () => {
    const { clock, events, open } = scene();
    const writing = open('ann', 'writing', 6).account;
    writing.hold();
    open('ann', 'other', 3);
    open('bob', 'b').wait(2);
    await clock.advance(2 * MEMORY_WAIT_MS - 1);
    writing.unhold();
    await settled();
    expect(events).to.deep.equal(['writing ended', 'b granted']);
  });

  it('in a share affects only the members of that share', async () => {
    const { clock, events, open } = scene();
    const readers = [new MemoryShare('readers', { heapBytes: 3 * MB, bufferBytes: Infinity })];
    const writer = open('ann', 'writer', 5);
    open('bob', 'stalled', 0)
      .account.open({ shares: readers })
      .tryCharge(3 * MB);
    open('eve', 'reader', 0, readers).wait(1);
    writer.wait(1);
    await settled();
    await clock.advance(MEMORY_WAIT_MS);
    expect(events).to.deep.equal(['writer granted', 'stalled ended', 'reader granted']);
  });

  it('ends a much larger call at once for memory that cannot wait, but no equal', () => {
    const { events, open } = scene();
    const connection = open('ann', 'connection').account;
    for (const mb of [2, 5, 3]) open(connection, `ann ${mb}`, mb);
    expect(open('bob', 'b').account.demand(4 * MB, 0)).to.equal(true);
    expect(open('eve', 'e').account.demand(3 * MB, 0)).to.equal(false);
    expect(events).to.deep.equal(['ann 5 ended']);
  });

  it('leaves the reserved part to light clients', () => {
    const { events, open } = scene();
    const heavy = open('ann', 'heavy', 8).account;
    expect(heavy.open().demand(MB, 0, 0.2)).to.equal(false);
    expect(open('ann', 'light').account.demand(MB, 0, 0.2)).to.equal(true);
    expect(events).to.deep.equal([]);
  });

  it('does not count an owner without calls as a heavier client', () => {
    const { node, events, open } = scene();
    node.open('stored state').tryCharge(6 * MB);
    const greedy = open('ann', 'greedy', 2).account;
    expect(greedy.demand(MB / 2, 0, 0.2)).to.equal(false);
    expect(greedy.tryCharge(2 * MB)).to.equal(true);
    expect(open('bob', 'light').account.demand(1000, 0, 0.2)).to.equal(true);
    expect(events).to.deep.equal(['greedy ended']);
  });

  it('does not arise from a charge above half of a share while its part holds small ones', () => {
    const { open } = scene();
    const whole = new MemoryShare('writers', { heapBytes: 5 * MB, bufferBytes: 0 });
    const shares = [new MemoryShare('ann', whole.limits, { whole }), whole];
    open('ann', 'small', 0.1, shares);
    const { account } = open('ann', 'large', 0, shares);
    expect([account.tryCharge(3 * MB), account.tryCharge(1.5 * MB)]).to.deep.equal([true, false]);
  });

  it('ends another call only if an ended one has kept its memory for five seconds', async () => {
    const { clock, events, open } = scene();
    open('ann', 'writing', 6).account.hold();
    open('eve', 'other', 3);
    open('bob', 'b').wait(2);
    await clock.advance(6 * MEMORY_WAIT_MS - 1);
    expect(events).to.deep.equal(['writing ended']);
    await clock.advance(1);
    expect(events).to.deep.equal(['writing ended', 'other ended', 'b granted']);
  });

  it('never exceeds a limit, leaves no charge waiting, and leaves nothing behind', async () => {
    const step = fc.tuple(
      fc.constantFrom(
        'open',
        'nest',
        'charge',
        'demand',
        'wait',
        'wait',
        'release',
        'close',
        'assign',
        'tick',
      ),
      fc.nat(20),
      fc.nat(6 * MB),
      fc.nat(6 * MB),
    );
    const run = async (steps: (typeof step extends fc.Arbitrary<infer Step> ? Step : never)[]) => {
      const { clock, node, open } = scene();
      const share = new MemoryShare('readers', { heapBytes: 5 * MB, bufferBytes: 5 * MB });
      const accounts = [open('0', '').account];
      for (const [action, index, heap, buffers] of steps) {
        const account = accounts[index % accounts.length]!;
        if (action === 'open') accounts.push(open(`${index % 3}`, '').account);
        else if (action === 'nest') accounts.push(account.open({ shares: heap % 2 === 0 ? [share] : [] }));
        else if (action === 'charge') account.tryCharge(heap, buffers);
        else if (action === 'demand') account.demand(heap, buffers);
        else if (action === 'wait') void account.wait(heap, buffers);
        else if (action === 'release') account.release(account.heapBytes);
        else if (action === 'close') account.close();
        else if (action === 'assign') account.assignTo(`${heap % 3}`);
        else await clock.advance(heap % 1500);
        for (const limit of [node.total.heap, node.total.buffers, share.heap, share.buffers])
          expect(limit.usedBytes).to.be.within(0, limit.maxBytes);
        const owned = [...node.owners.values()].reduce((sum, owner) => sum + owner.sum().heapBytes, 0);
        expect(owned).to.equal(node.total.heap.usedBytes);
      }
      await clock.advance(5 * MEMORY_WAIT_MS);
      expect(node.waiterCount).to.equal(0);
      for (const account of accounts) account.close();
      expect([node.total.heap.usedBytes, share.buffers.usedBytes, node.owners.size]).to.deep.equal([0, 0, 0]);
    };
    await fc.assert(fc.asyncProperty(fc.array(step, { minLength: 20, maxLength: 60 }), run));
  });
});
