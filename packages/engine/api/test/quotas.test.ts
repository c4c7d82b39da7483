import { expect } from 'chai';
import { NodeMemory, WorkScheduler } from '@tidemark/async';
import {
  applyRecords,
  MetadataImage,
  type MetadataRecord,
  type QuotaEntity,
  type QuotaName,
} from '@tidemark/controller';
import { ThrottledError } from '@tidemark/core';
import { SimClock } from '@tidemark/simulation';
import {
  allowAllAuthorizer,
  requests,
  runRequest,
  ClientQuotas,
  type ApiCall,
  type NodeContext,
} from '../src/index.ts';
import { findQuota } from '../src/quotas/quota-lookup.ts';
import { waitForQuota } from '../src/quotas/throttle.ts';

const noMetrics = { rejectedCall: () => undefined, throttled: () => undefined };

describe('client quota lookup', () => {
  const imageOf = (...entities: QuotaEntity[]): MetadataImage =>
    applyRecords(
      MetadataImage.empty(),
      entities.map((entity, at): MetadataRecord => ({
        type: 'clientQuota',
        ...entity,
        name: 'producer_byte_rate',
        value: at + 1,
      })),
      0,
    );

  it('selects the most specific quota, in the order of Kafka', () => {
    const order: QuotaEntity[] = [
      { user: 'ann', clientId: 'app' },
      { user: 'ann', clientId: '' },
      { user: 'ann' },
      { user: '', clientId: 'app' },
      { user: '', clientId: '' },
      { user: '' },
      { clientId: 'app' },
      { clientId: '' },
    ];
    for (let first = 0; first < order.length; first++) {
      const { access } = imageOf(...order.slice(first));
      expect(
        findQuota(access, 'producer_byte_rate', 'ann', 'app')?.limit,
        JSON.stringify(order[first]),
      ).to.equal(1);
      expect(findQuota(access, 'consumer_byte_rate', 'ann', 'app')).to.equal(undefined);
    }
    expect(findQuota(imageOf().access, 'producer_byte_rate', 'ann', 'app')).to.equal(undefined);
  });

  it('shares a quota per entity, and a default quota per client or user', () => {
    const shared = (entity: QuotaEntity, user: string, clientId: string): string | undefined =>
      findQuota(imageOf(entity).access, 'producer_byte_rate', user, clientId)?.sharedBy;
    expect(shared({ user: 'ann' }, 'ann', 'a')).to.equal(shared({ user: 'ann' }, 'ann', 'b'));
    expect(shared({ user: '' }, 'ann', 'a')).to.not.equal(shared({ user: '' }, 'bob', 'a'));
    expect(shared({ clientId: 'a' }, 'ann', 'a')).to.equal(shared({ clientId: 'a' }, 'bob', 'a'));
    expect(shared({ user: 'ann', clientId: '' }, 'ann', 'a')).to.not.equal(
      shared({ user: 'ann', clientId: '' }, 'ann', 'b'),
    );
  });
});

describe('a client quota that changes while a client is throttled', () => {
  type Change = QuotaEntity & { readonly name?: QuotaName; readonly value?: number };

  /** Client quotas on top of metadata that the test changes. */
  function quotasUnder(...first: readonly Change[]) {
    const clock = new SimClock();
    let image = MetadataImage.empty();
    let offset = 0;
    const quotas = new ClientQuotas(clock, () => image.access, noMetrics);
    const change = (...changes: readonly Change[]): void => {
      const records = changes.map(
        ({ name = 'producer_byte_rate', value = null, ...entity }): MetadataRecord => ({
          type: 'clientQuota',
          ...entity,
          name,
          value,
        }),
      );
      image = applyRecords(image, records, offset);
      offset += records.length;
      quotas.changed();
    };
    change(...first);
    return { clock, quotas, change };
  }
  const shop = { principal: 'User:ann', host: '127.0.0.1', clientId: 'shop' };

  it('lets open transactions overdraw it only up to a limit', () => {
    const quota = quotasUnder({ clientId: 'shop', value: 1 }).quotas.of(shop);
    quota.use('producer_byte_rate', 30_000_000);
    expect(quota.mayOverdraw()).to.equal(true);
    quota.use('producer_byte_rate', 10_000_000);
    expect(quota.mayOverdraw()).to.equal(false);
  });

  it('does not let a call pass that is cancelled while it waits', async () => {
    const { clock, quotas } = quotasUnder({ clientId: 'shop', value: 1 });
    const quota = quotas.of(shop);
    quota.use('producer_byte_rate', 10_000);
    const call = { caller: shop, isClosed: false };
    const waiting = waitForQuota({ clock, quotas }, 'producer_byte_rate', call).catch(String);
    call.isClosed = true;
    await clock.advance(60_000);
    expect(await waiting).to.contain('producer_byte_rate is exceeded');
  });

  it('refuses a waiting call when other calls prolong the wait beyond its deadline', async () => {
    const { clock, quotas } = quotasUnder({ clientId: 'shop', value: 1_000 });
    quotas.of(shop).use('producer_byte_rate', 4_000);
    const call = { caller: shop, isClosed: false, deadlineMs: clock.monotonicMs() + 5_000 };
    let error: unknown;
    waitForQuota({ clock, quotas }, 'producer_byte_rate', call).catch((thrown: unknown) => (error = thrown));
    await clock.advance(1_500);
    expect(error).to.equal(undefined);
    quotas.of(shop).use('producer_byte_rate', 4_000);
    await clock.advance(1_000);
    expect(error).to.be.instanceOf(ThrottledError).and.include({ pushbackMs: 5_000 });
  });

  const changes: readonly (readonly [string, Change, Change])[] = [
    ['increased', { clientId: 'shop', value: 1 }, { clientId: 'shop', value: 1_000 }],
    ['decreased', { clientId: 'shop', value: 10 }, { clientId: 'shop', value: 1 }],
    ['removed', { clientId: 'shop', value: 1 }, { clientId: 'shop' }],
    ['increased as the default', { clientId: '', value: 1 }, { clientId: '', value: 1_000 }],
    ['overridden for the client', { clientId: '', value: 1 }, { clientId: 'shop', value: 1 }],
    ['overridden for the user', { user: '', value: 1 }, { user: 'ann', value: 1 }],
  ];
  for (const [how, before, after] of changes) {
    it(`unblocks the client immediately if the quota is ${how}`, async () => {
      const { clock, quotas, change } = quotasUnder(before);
      const quota = quotas.of(shop);
      expect(quota.use('producer_byte_rate', 10_000)).to.be.greaterThan(900_000);
      let isReady = false;
      void quota.ready('producer_byte_rate').then(() => (isReady = true));
      await clock.advance(5_000);
      expect(isReady).to.equal(false);
      change(after);
      await clock.advance(0);
      expect(isReady).to.equal(true);
      expect(quota.waitMs('producer_byte_rate')).to.equal(0);
    });
  }

  it('clears the debt if the quota is removed and set again', () => {
    const { quotas, change } = quotasUnder({ clientId: 'shop', value: 1 });
    const quota = quotas.of(shop);
    quota.use('producer_byte_rate', 10_000);
    change({ clientId: 'shop' });
    change({ clientId: 'shop', value: 1 });
    expect(quota.waitMs('producer_byte_rate')).to.equal(0);
  });

  it('keeps the debt if another quota changes or the same value is set again', () => {
    const { quotas, change } = quotasUnder({ clientId: 'shop', value: 1 });
    const quota = quotas.of(shop);
    quota.use('producer_byte_rate', 10_000);
    change({ clientId: 'shop', name: 'consumer_byte_rate', value: 5 }, { clientId: 'other', value: 1 });
    change({ clientId: 'shop', value: 1 });
    expect(quota.waitMs('producer_byte_rate')).to.be.greaterThan(900_000);
  });

  it('tracks the debts of clients with and without a client ID separately', () => {
    const { quotas } = quotasUnder({ user: 'ann', value: 1 }, { user: 'ann', clientId: '', value: 2 });
    const nameless = quotas.of({ ...shop, clientId: '' });
    nameless.use('producer_byte_rate', 10_000);
    const waits = nameless.waitMs('producer_byte_rate');
    quotas.of(shop).use('producer_byte_rate', 1);
    expect(nameless.waitMs('producer_byte_rate')).to.equal(waits);
  });

  it('limits the new connections of each address, after a burst of 11 s', async () => {
    const name = 'connection_creation_rate';
    const { clock, quotas } = quotasUnder({ ip: '', name, value: 2 }, { ip: '10.0.0.9', name, value: 100 });
    const connect = (ip: string, times: number) => Array.from({ length: times }, () => quotas.connected(ip));
    expect(connect('10.0.0.1', 25)).to.deep.equal([...Array<number>(23).fill(0), 500, 500]);
    expect(connect('10.0.0.2', 1)).to.deep.equal([0]);
    expect(connect('10.0.0.9', 25)).to.deep.equal(Array<number>(25).fill(0));
    await clock.advance(500);
    expect(connect('10.0.0.1', 2)).to.deep.equal([0, 500]);
  });
});

describe('request_percentage quota', () => {
  it('delays the next request of a client that exceeded it, but no other client, and only a flood of heartbeats', async () => {
    const time = new SimClock();
    let workedMs = 0;
    const clock = {
      wallMs: () => time.wallMs(),
      monotonicMs: () => time.monotonicMs() + workedMs,
      setTimer: (delayMs: number, callback: () => void) => time.setTimer(delayMs, callback),
    };
    const image = applyRecords(
      MetadataImage.empty(),
      [{ type: 'clientQuota', clientId: 'greedy', name: 'request_percentage', value: 10 }],
      0,
    );
    const context = {
      clock,
      scheduler: new WorkScheduler(clock),
      authorizer: allowAllAuthorizer,
      quotas: new ClientQuotas(clock, () => image.access, noMetrics),
      metadata: { image },
      metrics: { rpc: () => ({ observe: () => undefined }), security: noMetrics },
      log: { isLevelEnabled: () => false },
    } as unknown as NodeContext;
    let workMs = 0;
    const definition = {
      ...requests.describeCluster,
      cost: () => 0,
      handle: () => {
        workedMs += workMs;
        return {};
      },
    };
    const send = (clientId: string, isKeepAlive = false, deadlineMs?: number) => {
      const state: { hasResponse: boolean; error?: unknown } = { hasResponse: false };
      const memory = new NodeMemory(clock, { heapBytes: Infinity, bufferBytes: Infinity }).open('');
      const call = {
        memory,
        deadlineMs,
        caller: { principal: 'User:ANONYMOUS', host: '', clientId },
      } as unknown as ApiCall;
      void runRequest(context, { ...definition, isKeepAlive: () => isKeepAlive } as never, {}, call).then(
        () => (state.hasResponse = true),
        (error: unknown) => (state.error = error),
      );
      return state;
    };
    // The quota allows 100 ms per second, with a burst of the same size.
    workMs = 300;
    const first = send('greedy');
    await time.advance(0);
    expect(first.hasResponse).to.equal(true);
    workMs = 0.1;
    const hasty = send('greedy', false, clock.monotonicMs() + 1_000);
    await time.advance(0);
    expect(hasty.error).to.be.instanceOf(ThrottledError).and.include({ pushbackMs: 2_000 });
    expect(workedMs, 'the handler of the refused call has not run').to.equal(300);
    const second = send('greedy', false, clock.monotonicMs() + 3_000);
    const other = send('other');
    const heartbeats = Array.from({ length: 1_100 }, () => send('greedy', true));
    await time.advance(0);
    expect([second.hasResponse, other.hasResponse]).to.deep.equal([false, true]);
    expect(heartbeats.filter(({ hasResponse }) => hasResponse)).to.have.length.within(1_000, 1_050);
    await time.advance(1_500);
    expect(second.hasResponse).to.equal(false);
    await time.advance(420);
    expect(second.hasResponse).to.equal(true);
  });
});
