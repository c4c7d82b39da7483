// Nothing of a client outlives its `close`.
import { expect } from 'chai';
import { connect, TidemarkError, type ConnectOptions, type Tidemark } from '@tidemark/client';
import { ClientFixture } from '@tidemark/simulation/fixtures';
import { collected } from './connect-scenario.ts';

/** Wraps the ports of a process. `open` has a description of each pending timer and open connection. */
function watchedPorts({ clock, random, transport }: ConnectOptions) {
  const open = new Set<Error>();
  const opened = (what: string): (() => void) => {
    const origin = new Error(what);
    open.add(origin);
    return () => open.delete(origin);
  };
  const options: ConnectOptions = {
    random,
    clock: {
      wallMs: () => clock!.wallMs(),
      monotonicMs: () => clock!.monotonicMs(),
      setTimer(delayMs, callback) {
        const end = opened(`a timer of ${delayMs} ms`);
        const timer = clock!.setTimer(delayMs, () => {
          end();
          callback();
        });
        return {
          cancel() {
            end();
            timer.cancel();
          },
        };
      },
    },
    transport(address) {
      const [connection, end] = [transport!(address), opened(`a connection to ${address}`)];
      // A real channel fails its open calls when it is closed, while a simulated one leaves them waiting.
      const calls: ((error: Error) => void)[] = [];
      return {
        address,
        unary: (...request) =>
          new Promise((resolve, reject) => {
            calls.push(reject);
            connection.unary(...request).then(resolve, reject);
          }),
        stream: (method) => connection.stream(method),
        close() {
          end();
          connection.close();
          for (const fail of calls) fail(new TidemarkError('NETWORK_EXCEPTION', 'the channel is closed'));
        },
      };
    },
  };
  return { options, open };
}

/** Starts one call of each kind. Resolves when all of them have ended. */
function startEverything(tidemark: Tidemark): Promise<unknown> {
  const [queue, topic, idle] = [tidemark.queue('jobs'), tidemark.topic('orders'), tidemark.queue('idle')];
  queue.process(({ transaction }) => void topic.send(1, { transaction }));
  topic.process('billing', () => new Promise(() => undefined));
  return Promise.allSettled([
    queue.addMany([{ data: 1, timeout: '1m' }]),
    queue.counts(),
    tidemark.addFlow({ queue, children: [{ queue }] }),
    tidemark.transaction((transaction) => topic.send(2, { transaction })),
    idle.request(3),
    idle.add(4).then(({ id }) => idle.wait(id, { timeout: '1h' })),
    collected(idle.events()),
    topic.send(5).then(() => collected(topic.read({ follow: true }))),
    // The application never finishes this iteration.
    topic.send(6).then(() => topic.read({ follow: true }).next()),
  ]);
}

describe('a closed client', () => {
  for (const isCutOff of [false, true])
    it(`has no timer, connection or call left${isCutOff ? ', also without brokers' : ''}`, () =>
      ClientFixture.run(async (fixture) => {
        for (const ageMs of [0, 3, 20, 100, 3_000]) {
          const name = `closed after ${ageMs} ms`;
          const process = fixture.process(name);
          const { options, open } = watchedPorts(process.options);
          const tidemark = connect(process.options.brokers, { ...options, onError: () => undefined });
          let hasEnded = false;
          void startEverything(tidemark).then(() => (hasEnded = true));
          await fixture.pause(ageMs);
          if (isCutOff) fixture.isolate(name);
          await tidemark.close({ timeout: 0 });
          await fixture.pause(1);
          expect([...open].map(({ stack }) => stack).join('\n'), name).to.equal('');
          expect(hasEnded, name).to.equal(true);
        }
      }));
});
