import { expect } from 'chai';
import { type Receipt } from '@tidemark/client';
import { QueueHistory } from '../../src/clients/queue-history.ts';
import { type ServingBroker } from '../../src/cluster/nodes/simulated-node.ts';

describe('QueueHistory with two records of the same key', () => {
  const found: string[] = [];
  const address = { topic: 'jobs', partition: 0 };
  let history: QueueHistory;
  let nowMs = 0;

  /** Returns a function that sends the response. Each step takes longer than a lock. */
  function send(method: string, request: object, response: object): () => void {
    nowMs += 2_000;
    const onResponse = history.arrived({} as ServingBroker, `/${method}`, { memberId: 'a', ...request })!;
    return () => {
      nowMs += 2_000;
      onResponse({ lockDurationMs: 1_000, waitedMs: 0, ...response });
    };
  }

  function fetch(offset: number, deliveryCount: number): () => void {
    const acquired = [{ firstOffset: offset, lastOffset: offset, deliveryCount }];
    return send('ShareFetch', {}, { results: [{ ...address, acquired }] });
  }

  function say(type: string, offset: number, deliveryCount: number, error?: string): void {
    const types = [`SHARE_ACKNOWLEDGE_TYPE_${type}`];
    const acknowledgements = [{ firstOffset: offset, lastOffset: offset, types, deliveryCount }];
    const results = [{ error: error === undefined ? null : { name: error } }];
    send('ShareAcknowledge', { partitions: [{ ...address, acknowledgements }] }, { results })();
  }

  beforeEach(() => {
    found.length = 0;
    history = new QueueHistory({
      topic: 'jobs',
      groupId: 'g',
      deliveryLimit: 4,
      isOrdered: true,
      recordKey: () => 'key',
      report: (checker) => void found.push(checker),
      nowMs: () => nowMs,
    });
    for (const offset of [0, 1]) history.acknowledge(`job ${offset}`, { ...address, offset } as Receipt);
  });

  it('reports an attempt that was used up without a start', () => {
    fetch(0, 1)();
    fetch(0, 2)();
    expect(found).deep.equal(['attempt-not-started']);
  });

  it('reports a confirmed start that was not counted', () => {
    fetch(0, 1)();
    fetch(0, 1)();
    say('START', 0, 1);
    expect(found).deep.equal([]);
    nowMs += 1;
    fetch(0, 1)();
    expect(found).deep.equal(['delivery-not-counted']);
  });

  it('lets an inventory release a record, unless its handler runs', () => {
    const acquired = [{ firstOffset: 0, lastOffset: 0, deliveryCount: 1 }];
    const lock = () =>
      send('ShareFetch', {}, { lockDurationMs: 60_000, results: [{ ...address, acquired }] })();
    const partitions = [{ ...address, acknowledgements: [], inventory: { held: [] } }];
    const omit = () => send('ShareAcknowledge', { partitions }, { results: [] })();
    lock();
    omit();
    lock();
    expect(found).deep.equal([]);
    history.running(0, 0);
    omit();
    lock();
    expect(found).deep.equal(['record-locked-twice']);
  });

  it('accepts that the lock of the last attempt of the first one has expired', () => {
    say('START', 0, 4);
    fetch(1, 1)();
    say('ACCEPT', 1, 1);
    history.died(0, 0, 'job 0');
    expect([found, history.missing]).deep.equal([[], undefined]);
  });

  it('requires a dead letter for the first one then', () => {
    fetch(0, 1)();
    fetch(1, 1)();
    say('ACCEPT', 1, 1);
    say('ACCEPT', 0, 1, 'REQUEST_TIMED_OUT');
    expect(history.missing).contain('jobs-0@0');
  });

  it('reports the first one if it is delivered after the second, also for the last time', () => {
    say('FAIL', 0, 3);
    fetch(1, 1)();
    fetch(0, 4)();
    expect(found).deep.equal(['key-order']);
  });

  it('reports the first one if a member still holds it after the second was delivered', () => {
    say('FAIL', 0, 3);
    fetch(0, 4)();
    fetch(1, 1)();
    say('FAIL', 0, 4);
    expect(found).deep.equal(['key-order']);
  });

  it('accepts a late response with the first one, whose lock has expired', () => {
    say('FAIL', 0, 3);
    const send = fetch(0, 4);
    fetch(1, 1)();
    send();
    say('ACCEPT', 0, 4, 'INVALID_RECORD_STATE');
    expect(found).deep.equal([]);
  });
});
