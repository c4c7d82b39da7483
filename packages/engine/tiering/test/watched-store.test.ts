import { expect } from 'chai';
import { ObjectStoreError, type BrokerId, type ObjectStore } from '@tidemark/core';
import { SimClock, SimObjectStore, SimPrng } from '@tidemark/simulation';
import { WatchedStore } from '../src/index.ts';

/** `replace` returns the operations that behave differently from those of the simulated store. */
function watch(replace: (client: ObjectStore) => Partial<ObjectStore> = () => ({})) {
  const clock = new SimClock();
  const store = new SimObjectStore({ clock, prng: new SimPrng(1), timeoutMs: 30_000 });
  const client = store.client();
  const watched = new WatchedStore({ ...client, ...replace(client) }, clock, 1 as BrokerId);
  return {
    store,
    watched,
    cause: async () => (await clock.settle(watched.problems())).map(({ cause }) => cause).join(),
    pause: (ms: number) => clock.settle(new Promise<void>((resolve) => void clock.setTimer(ms, resolve))),
    attempt: (call: Promise<unknown>) => clock.settle(call.catch(() => undefined)),
  };
}

const denied = (operation: keyof ObjectStore, key: string) =>
  Promise.reject(new ObjectStoreError('rejected', operation, key, 'AccessDenied'));

describe('a watched object store', () => {
  it('finds a fault and its end although nothing uses the store', async () => {
    for (const state of ['rejecting', 'down'] as const) {
      const { store, cause } = watch();
      store.inject({ state });
      expect(await cause()).to.contain('list check=broker-1/');
      store.clearFaults();
      expect(await cause()).to.equal('');
    }
  });

  it('lists a working store at most once in five seconds, and never writes to it', async () => {
    const { store, cause, pause } = watch();
    for (let second = 0; second < 10; second++) {
      expect(await cause()).to.equal('');
      await pause(1_000);
    }
    expect(store.requests).to.deep.equal({ list: 2, get: 0, put: 0, delete: 0 });
  });

  it('does not wait for a store that hangs, and reports it before the call times out', async () => {
    const { store, cause, pause } = watch();
    store.inject({ state: 'frozen' });
    expect(await cause()).to.equal('');
    await pause(5_000);
    expect(await cause()).to.equal('no response for 6 s');
    expect(store.requests.list).to.equal(1);
  });

  for (const operation of ['put', 'get'] as const)
    it(`reports a key that lacks only the permission for ${operation}, until it has it again`, async () => {
      let isDenied = true;
      const { store, watched, cause, attempt } = watch((client) =>
        operation === 'put'
          ? { put: (key, parts) => (isDenied ? denied('put', key) : client.put(key, parts)) }
          : { get: (key, ...range) => (isDenied ? denied('get', key) : client.get(key, ...range)) },
      );
      await attempt(operation === 'put' ? watched.put('a', [Uint8Array.of(1)]) : watched.get('a', 0, 1));
      expect(await cause()).to.match(new RegExp(`^${operation} .*AccessDenied`));
      isDenied = false;
      expect(await cause()).to.equal('');
      expect(store.bucket.keys()).to.deep.equal([]);
    });

  it('reports neither a missing object nor a request that fails once', async () => {
    let lists = 0;
    const { watched, cause, attempt, pause } = watch((client) => ({
      list: (folder) =>
        ++lists === 1
          ? Promise.reject(new ObjectStoreError('unavailable', 'list', folder, 'SlowDown'))
          : client.list(folder),
    }));
    for (let reads = 0; reads < 5; reads++) await attempt(watched.get('missing', 0, 1));
    await pause(5_000);
    expect(await cause()).to.equal('');
    expect(lists).to.equal(2);
  });
});
