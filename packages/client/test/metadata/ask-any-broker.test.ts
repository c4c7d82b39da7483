import { expect } from 'chai';
import { SimClock } from '@tidemark/simulation';
import { SLOW_RESPONSE_MS } from '../../src/connection/connections.ts';
import { askAnyBroker } from '../../src/metadata/ask-any-broker.ts';

describe('a request to any broker', () => {
  it('passes over a failing broker at once while a frozen one keeps the call open', async () => {
    const clock = new SimClock();
    const addresses = ['frozen', 'failing', 'working'];
    const brokers = { anyAddress: () => addresses.shift()!, avoid: () => undefined };
    const answeredMs = askAnyBroker<number>({ clock, brokers }, (address) => {
      if (address === 'frozen') return new Promise(() => undefined);
      return address === 'failing'
        ? Promise.reject(new Error('refused'))
        : Promise.resolve(clock.monotonicMs());
    });
    expect(await clock.settle(answeredMs)).to.equal(SLOW_RESPONSE_MS);
  });
});
