import { expect } from 'chai';
import { type ObjectStore, type ObjectStoreError } from '@tidemark/core';
import { NodeSimClock, SimClock, SimObjectStore, SimPrng } from '@tidemark/simulation';

describe('SimObjectStore', () => {
  const parts = [Uint8Array.of(0)];
  let clock: SimClock;
  let store: SimObjectStore;
  let client: ObjectStore;
  let violations: string[];
  const outcome = (work: Promise<unknown>): Promise<string> =>
    clock.settle(
      work.then(
        () => 'ok',
        (error: unknown) => (error as ObjectStoreError).code,
      ),
    );

  beforeEach(() => {
    clock = new SimClock();
    violations = [];
    store = new SimObjectStore({ clock, prng: new SimPrng(1), onViolation: (text) => violations.push(text) });
    client = store.client();
  });

  it('completes the PUTs of a closed client and of a crashed node', async () => {
    const node = new NodeSimClock(clock);
    let hasResponse = false;
    void store
      .client(node)
      .put('crashed', parts)
      .finally(() => (hasResponse = true));
    node.kill();
    const closed = client.put('closed', parts);
    client.close();
    expect(await outcome(closed)).to.equal('unavailable');
    await clock.runUntilIdle();
    expect([store.bucket.keys(), hasResponse]).to.deep.equal([['closed', 'crashed'], false]);
  });

  it('applies late writes after the timeout and within the bound', async () => {
    store.bucket.put('old', parts[0]!);
    store.inject({ lateWriteOneIn: 1, maxLateMs: 100 });
    expect(await outcome(Promise.all([client.put('new', parts), client.delete('old')]))).to.equal(
      'unavailable',
    );
    expect([store.bucket.keys(), store.pendingWrites]).to.deep.equal([['old'], 2]);
    await clock.advance(100);
    expect([store.bucket.keys(), store.pendingWrites]).to.deep.equal([['new'], 0]);
  });

  it('applies a request whose response is lost', async () => {
    store.inject({ lostResponseOneIn: 1 });
    expect(await outcome(client.put('key', parts))).to.equal('unavailable');
    expect(store.bucket.keys()).to.deep.equal(['key']);
  });

  for (const [state, code, afterMs] of [
    ['down', 'unavailable', 1],
    ['rejecting', 'rejected', 1],
    ['frozen', 'unavailable', 5_000],
  ] as const) {
    it(`fails after ${afterMs} ms while it is ${state}`, async () => {
      store.inject({ state });
      expect([await outcome(client.put('a', parts)), clock.monotonicMs()]).to.deep.equal([code, afterMs]);
      store.clearFaults();
      expect(await outcome(client.get('a', 0, 1))).to.equal('not_found');
      expect(store.requests).to.deep.equal({ put: 1, get: 1, list: 0, delete: 0 });
    });
  }

  it('flips one bit of a read, but not of the object', async () => {
    await outcome(client.put('key', parts));
    store.inject({ flippedBitOneIn: 1 });
    const [byte] = await clock.settle(client.get('key', 0, 1));
    expect(byte!.toString(2)).to.match(/^10*$/);
    expect(store.bucket.get('key')).to.deep.equal(parts[0]);
  });

  it('can list a folder whose last object was deleted', async () => {
    await outcome(client.put('a/key', parts).then(() => client.delete('a/key')));
    expect((await clock.settle(client.list(''))).folders).to.deep.equal([]);
    store.inject({ listsEmptyFolders: true });
    expect((await clock.settle(client.list(''))).folders).to.deep.equal(['a/']);
  });

  it('reports callers that break the contract', async () => {
    for (const key of ['a/b', 'a/b', 'a/b/c', 'x y']) await outcome(client.put(key, parts));
    for (const byte of [1, 2]) await outcome(client.put('key', [Uint8Array.of(byte)]));
    expect(violations).to.deep.equal([
      'a/b is both a key and a folder',
      'x y is not a valid key',
      'key was overwritten with different bytes',
    ]);
  });
});
