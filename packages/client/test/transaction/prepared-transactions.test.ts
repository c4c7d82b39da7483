// Two-phase commit: the decision is in a database, here a map from tokens to outcomes.
import { expect } from 'chai';
import {
  PreparedTransactionEnded,
  type PreparedOutcome,
  type Producer,
  type ProducerOptions,
  type Transaction,
} from '@tidemark/client';
import { until } from '../fakes/test-clock.ts';
import { rejection, startFixture, type Fixture } from '../fixture.ts';

describe('prepared transactions of a producer', () => {
  let fixture: Fixture;
  let database: Map<string, PreparedOutcome>;
  beforeEach(async () => {
    fixture = await startFixture();
    fixture.cluster.addTopic('orders', 1);
    database = new Map();
  });
  afterEach(() => fixture.stop());

  const onPreparedTransaction = ({ token }: { readonly token: string }): PreparedOutcome =>
    database.get(token) ?? 'unknown';
  const producer = (
    id = 'shop-1',
    options: Partial<ProducerOptions<string, string>> = {},
  ): Producer<string, string> =>
    fixture.producer({ config: { 'transactional.id': id, 'transactional.id.prefix': 'shop-' }, ...options });
  const committed = (): string[] =>
    fixture.cluster.transactions.committed(fixture.cluster.partition('orders'));
  const write = (value: string) => (tx: Transaction<string, string>) =>
    void tx.send({ topic: 'orders', value });
  const requests = (): readonly string[] => fixture.cluster.transactions.requests;

  it('wait for the decision of the application, and have a token each', async () => {
    const writer = producer();
    const first = await writer.prepareTransaction(write('a'));
    expect(committed()).to.deep.equal([]);
    const early = await rejection(writer.transaction(write('x')));
    expect(early.message).to.include('the transaction is prepared; call commit() or abort()');
    expect((await rejection(writer.commitTransaction())).error).to.equal('INVALID_TXN_STATE');
    await first.commit();
    const second = await writer.prepareTransaction(write('b'));
    await second.abort();
    await writer.transaction(write('c'));
    expect(committed()).to.deep.equal(['a', 'c']);
    expect([first.token, second.token]).to.deep.equal(['5000:0:1:shop-1', '5000:1:1:shop-1']);
    expect((await rejection(first.abort())).message).to.include('has already ended');
  });

  it('are aborted if the callback fails, or if the coordinator refuses to prepare them', async () => {
    const writer = producer();
    const failure = new Error('no stock');
    expect(await rejection(writer.prepareTransaction(() => Promise.reject(failure)))).to.equal(failure);
    fixture.cluster.transactions.onRequest = (name) =>
      name === 'prepare' ? 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED' : undefined;
    const error = await rejection(writer.prepareTransaction(write('a')));
    expect(error.error).to.equal('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
    expect(requests()).to.deep.equal(['init', 'prepare', 'abort']);
  });

  it('remain when the producer is closed, and are ended by the next one with the same ID', async () => {
    const first = producer();
    const { token } = await first.prepareTransaction(write('a'));
    await first.close();
    const unaware = await rejection(producer().transaction(write('x')));
    expect(unaware.message).to.include(token).and.to.include('Pass onPreparedTransaction');
    const next = producer('shop-1', { onPreparedTransaction });
    expect((await rejection(next.initTransactions())).message).to.include('does not know its outcome yet');
    expect(requests()).to.not.include('abort');
    database.set(token, 'commit');
    await next.transaction(write('b'));
    expect(committed()).to.deep.equal(['a', 'b']);
  });

  it('are ended before the next producer with the same ID is used, because its input may depend on them', async () => {
    const first = producer();
    const { token } = await first.prepareTransaction(write('a'));
    await first.close();
    database.set(token, 'commit');
    const config = { 'transactional.id': 'shop-1' };
    const next = producer('shop-1', { config, onPreparedTransaction });
    await until(() => committed().length === 1);
    await next.transaction(write('b'));
    expect(committed()).to.deep.equal(['a', 'b']);
  });

  it('are left to their own caller', async () => {
    const requested: string[] = [];
    let [isPrepared, isDescribed] = [false, false];
    fixture.cluster.transactions.canDescribe = () => {
      isDescribed = isPrepared;
      return isPrepared;
    };
    const writer = producer('shop-1', {
      config: { 'transactional.id': 'shop-1' },
      onPreparedTransaction: ({ token }) => {
        requested.push(token);
        return 'abort';
      },
    });
    const prepared = await writer.prepareTransaction(write('a'));
    // The search for a transaction of an earlier producer finds this one.
    isPrepared = true;
    await until(() => isDescribed);
    await prepared.commit();
    expect(requested).to.deep.equal([]);
  });

  it('are ended by a live producer with the same prefix, which is asked until it knows the outcome', async () => {
    const failing = producer();
    const { token } = await failing.prepareTransaction(write('a'));
    let requested = 0;
    producer('shop-2', {
      onPreparedTransaction: (transaction) => {
        requested++;
        if (requested === 1) throw new Error('no connection to the database');
        return onPreparedTransaction(transaction);
      },
    });
    await until(() => requested === 1);
    fixture.clock.advance(15_000);
    await until(() => requested === 2);
    expect(committed()).to.deep.equal([]);
    expect(String(fixture.errors)).to.include('no connection to the database');
    database.set(token, 'commit');
    fixture.clock.advance(15_000);
    await until(() => committed().length === 1);
  });

  describe('are asked about with a callback that never returns,', () => {
    const isHanging = new Set<string>();
    const hanging = async ({ token }: { readonly token: string }): Promise<PreparedOutcome> => {
      isHanging.add(token);
      return new Promise(() => undefined);
    };
    beforeEach(() => isHanging.clear());

    it('which fails a new transaction after max.block.ms, and not close()', async () => {
      const first = producer();
      const { token } = await first.prepareTransaction(write('a'));
      await first.close();
      const config = { 'transactional.id': 'shop-1', 'max.block.ms': 3000 };
      const next = producer('shop-1', { config, onPreparedTransaction: hanging });
      const late = rejection(next.transaction(write('b')));
      await until(() => isHanging.has(token));
      fixture.clock.advance(3000);
      expect((await late).message).to.match(/onPreparedTransaction did not return within 3000 ms/);
      isHanging.clear();
      const closed = rejection(next.transaction(write('b')));
      await until(() => isHanging.has(token));
      await next.close();
      expect((await closed).message).to.include('the producer is closed');
    });

    it('which does not delay other transactions', async () => {
      const stuck = await producer('shop-1').prepareTransaction(write('a'));
      await producer('shop-2').prepareTransaction(write('b'));
      producer('shop-3', {
        onPreparedTransaction: (requested) =>
          requested.token === stuck.token ? hanging(requested) : 'commit',
      });
      await until(() => committed().length === 1);
      expect([...isHanging]).to.deep.equal([stuck.token]);
      await producer('shop-4').prepareTransaction(write('c'));
      fixture.clock.advance(15_000);
      await until(() => committed().length === 2);
    });
  });

  it('accept only the first decision. Later ones say that they had no effect', async () => {
    const writer = producer();
    const prepared = await writer.prepareTransaction(write('a'));
    fixture.cluster.transactions.timeOut('shop-1');
    const late = await rejection(prepared.commit());
    expect(late).to.be.instanceOf(PreparedTransactionEnded);
    expect(late.message).to.match(/could not be committed, because it had already been aborted/);
    await writer.transaction(write('b'));
    expect(committed()).to.deep.equal(['b']);
  });

  it('can be committed again after an error that is not final', async () => {
    const writer = producer('shop-1', { config: { 'transactional.id': 'shop-1', 'max.block.ms': 3_000 } });
    const prepared = await writer.prepareTransaction(write('a'));
    const { transactions } = fixture.cluster;
    for (const error of ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'COORDINATOR_LOAD_IN_PROGRESS'] as const) {
      transactions.onRequest = () => error;
      await rejection(prepared.commit());
      expect((await rejection(writer.transaction(write('x')))).error).to.not.equal(undefined);
    }
    transactions.onRequest = () => undefined;
    await prepared.commit();
    expect(committed()).to.deep.equal(['a']);
    expect(requests()).to.not.include('abort');
  });

  it('need a prefix that the transactional ID begins with', () => {
    expect(() => producer('billing-1')).to.throw('transactional.id.prefix');
  });
});
