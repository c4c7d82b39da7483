// How a library leaves connections and hosts that have died, and ends its own connections.
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import { numbers, records, WRITES, type Subject } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** This is shorter than the time after which a single call gives up a connection. */
const SHORT_MS = 800;
const MAX_FAILED_CALLS = 30;
const ONLY_BEHIND_PROXIES = { node: 'It connects to each broker directly, and relies on pings.' };

/**
 * Gives a client two addresses, and lets the host that it has used die. The proxy still answers pings, so
 * only the client's own calls can show that.
 */
async function leaveDeadHost(scene: Scene, limit: 'timeout' | 'cancel'): Promise<void> {
  const { open, broker, topic } = scene;
  const hosts = [await broker.openProxy(), await broker.openProxy()];
  const brokers = hosts.map(({ address }) => address).join();
  const client = open({ brokers, ...(limit === 'timeout' ? { sendTimeoutMs: SHORT_MS } : {}) });
  const succeeds = (name: string): Promise<boolean> =>
    client.send(name, 0, limit === 'cancel' ? { cancelAfterMs: SHORT_MS } : {}).then(
      () => true,
      () => false,
    );
  await until(() => succeeds(topic));
  const [used] = hosts.map(({ proxy }) => proxy).sort((a, b) => b.calls.length - a.calls.length);
  used!.state = 'dead';
  used!.lose('responses');
  // The topic is new to the client, so Node too has to ask a broker that it chooses itself.
  const other = await scene.createTopic('other');
  let failures = 0;
  while (!(await succeeds(other))) expect(++failures, 'the failed calls').to.be.below(MAX_FAILED_CALLS);
}

export const connections: Subject = {
  title: 'Connections',
  scenarios: [
    {
      promise: 'leaves a connection that answers only pings',
      except: ONLY_BEHIND_PROXIES,
      async check({ client, proxy, topic, stored }) {
        proxy.hangsAtCall = WRITES;
        await client.send(topic, 1);
        expect(proxy.hangsAtCall).to.equal(undefined);
        expect(await stored(topic)).to.deep.equal([1]);
      },
    },
    {
      promise: 'resumes the streams of a producer and a reader if a proxy lets them fall silent',
      except: ONLY_BEHIND_PROXIES,
      async check({ client, proxy, topic }) {
        const seen: unknown[] = [];
        client.follow(topic, ({ data }) => seen.push(data));
        await client.produce(topic, records(0, 10));
        await client.until(() => seen.length >= 10);
        proxy.lose('responses');
        expect(await client.produce(topic, records(10, 20))).to.deep.equal([]);
        await client.until(() => seen.length >= 20);
        expect(seen).to.deep.equal(numbers(0, 20));
      },
    },
    {
      promise: 'learns across calls with short time limits that a host is dead',
      check: (scene) => leaveDeadHost(scene, 'timeout'),
    },
    {
      promise: 'learns across cancelled calls that a host is dead',
      except: { node: 'A send cannot be cancelled.', python: 'A send cannot be cancelled.' },
      check: (scene) => leaveDeadHost(scene, 'cancel'),
    },
    {
      promise: 'ends all its connections when it closes',
      async check({ client, proxy, topic, queue, committed }) {
        client.process(topic, topic, () => 0);
        client.work(queue, () => 0);
        await client.produce(topic, records(0, 1));
        await client.transaction([{ topic, data: 1 }]);
        await client.wait(queue, await client.add(queue, '', 1));
        await client.until(async () => (await committed(topic)) >= 2);
        await new Promise((resolve) => client.follow(topic, resolve));
        await client.disconnect();
        await client.program.until(() => proxy.connections === 0);
      },
    },
  ],
};
