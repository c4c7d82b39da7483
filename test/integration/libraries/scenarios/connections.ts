// How a library leaves connections and hosts that have died, and ends its own connections.
import { expect } from 'chai';
import type { Settings } from '../../../clients/driver-protocol.ts';
import type { LibraryClient } from '../../../clients/library-client.ts';
import { until } from '../../../eventually.ts';
import { numbers, records, WRITES, type Subject } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** This is shorter than the time after which a single call gives up a connection. */
const SHORT_MS = 800;
const SHORT = { limitMs: SHORT_MS };
const MAX_FAILED_CALLS = 30;
const ONLY_BEHIND_PROXIES = { node: 'It connects to each broker directly, and relies on pings.' };

/** A library that only takes its addresses in turn succeeds with every second call. */
const SUCCESSES_IN_A_ROW = 4;

/** It uses the topic of this name, or the job `done` in the queue NAME-jobs. */
type ShortCall = (client: LibraryClient, name: string) => Promise<unknown>;

/**
 * Gives a client two addresses, and lets the host that it has used die. The proxy still answers pings, so
 * only the client's own calls can show that.
 */
async function leaveDeadHost(scene: Scene, call: ShortCall, settings: Partial<Settings> = {}): Promise<void> {
  const { open, broker, topic, library } = scene;
  const hosts = [await broker.openProxy(), await broker.openProxy()];
  const brokers = hosts.map(({ address }) => address).join();
  const client = open({ brokers, ...settings });
  const succeeds = (name: string, caller = client): Promise<boolean> =>
    call(caller, name).then(
      () => true,
      () => false,
    );
  // Node asks one of its addresses only about a new name. In the other libraries, a new name would cause
  // another kind of call, which could find the dead host instead.
  const later = library === 'node' ? await scene.createTopic('other') : topic;
  for (const name of new Set([topic, later])) {
    const queue = scene.tidemark.queue(`${name}-jobs`);
    await queue.add(0, { id: 'done' });
    const worker = queue.process(() => 0);
    await queue.wait('done').finally(() => worker.close());
  }
  await until(() => succeeds(topic));
  const [used, healthy] = hosts.sort((a, b) => b.proxy.calls.length - a.proxy.calls.length);
  used!.proxy.state = 'dead';
  used!.proxy.lose('responses');
  let control: LibraryClient | undefined;
  // A busy machine can be too slow for any call, which says nothing about the library.
  const couldSucceed = () => succeeds(later, (control ??= open({ brokers: healthy!.address, ...settings })));
  for (let failures = 0, inARow = 0; inARow < SUCCESSES_IN_A_ROW;) {
    inARow = (await succeeds(later)) ? inARow + 1 : 0;
    if (inARow === 0 && (failures < MAX_FAILED_CALLS / 2 || (await couldSucceed())))
      expect(++failures, 'the failed calls').to.be.below(MAX_FAILED_CALLS);
  }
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
      check: (scene) =>
        leaveDeadHost(scene, (client, name) => client.send(name, 0), { sendTimeoutMs: SHORT_MS }),
    },
    {
      promise: 'learns across cancelled calls that a host is dead',
      except: { node: 'A send cannot be cancelled.', python: 'A send cannot be cancelled.' },
      check: (scene) =>
        leaveDeadHost(scene, (client, name) => client.send(name, 0, { cancelAfterMs: SHORT_MS })),
    },
    {
      promise: 'learns across waits with short time limits that a host is dead',
      check: (scene) => leaveDeadHost(scene, (client, name) => client.wait(`${name}-jobs`, 'done', SHORT)),
    },
    {
      promise: 'learns across cancelled reads that a host is dead',
      except: { python: 'A read cannot be cancelled.' },
      check: (scene) => leaveDeadHost(scene, (client, name) => client.read(name, SHORT)),
    },
    {
      promise: 'learns across producers that get little time to flush that a host is dead',
      except: { node: '`connect()` has no producers.' },
      check: (scene) => leaveDeadHost(scene, (client, name) => client.flush(name, 0, SHORT)),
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
