// Kills each broker in turn under the producers, consumers, transformations and workers of the libraries.
import { expect } from 'chai';
import { QUICK_COORDINATORS } from '../../clients/proxied-broker.ts';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { CHOSEN_LIBRARIES, forEachLibrary, useLibraries } from './each-library.ts';
import { numbers } from './scenario.ts';

const KEYS = 10;

describe('the libraries on three brokers @extended', () => {
  const connect = useLibraries();
  let cluster: Cluster | undefined;
  after(() => cluster?.dispose());

  it('lose, repeat and reorder no stored record, and finish all work, while brokers are killed', async () => {
    const settings = { ...ONLY_KILLS_FAIL_OVER, ...QUICK_COORDINATORS, 'num.partitions': '3' };
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings, hasHttp: true });
    const { nodes } = cluster;
    const brokers = cluster.addresses().join();
    const rounds = { python: 0, asyncio: 0, go: 0, node: 0 };
    let hasKilledAll = false;

    async function untilAllProgress(): Promise<void> {
      const before = { ...rounds };
      await eventually('progress', () =>
        CHOSEN_LIBRARIES.every((library) => rounds[library] > before[library] + 1),
      );
    }

    async function killInTurn(): Promise<void> {
      for (const node of nodes) {
        await untilAllProgress();
        await node.server.kill();
        await untilAllProgress();
        await node.start();
        await eventually(
          'readiness',
          async () => (await fetch(`http://${node.server.listeners.HTTP!}/readyz`)).ok,
        );
      }
    }

    const loads = forEachLibrary(async (library) => {
      const [input, output, queue] = [`${library}-in`, `${library}-out`, `${library}-jobs`];
      const client = connect(library, { brokers });
      const processed = new Set<unknown>();
      client.transform(input, input, ({ key, data }) => [{ topic: output, key, data }]);
      client.process(output, output, ({ data }) => void processed.add(data));
      client.work(queue, ({ data }) => data);
      let sent = 0;
      for (; !hasKilledAll; rounds[library]++) {
        const records = numbers(sent, (sent += 2 * KEYS)).map((data) => ({ key: `${data % KEYS}`, data }));
        const outcomes = await Promise.all([
          client.produce(input, records),
          client.add(queue, `job${sent}`, sent).then(() => client.wait(queue, `job${sent}`)),
          client.add(queue, '', -sent).then((id) => client.wait(queue, id)),
        ]);
        expect(outcomes).to.deep.equal([[], sent, -sent]);
        await client.until(() => processed.size === sent);
      }
      const byKey = (values: unknown[]) => (values as number[]).sort((a, b) => (a % KEYS) - (b % KEYS));
      for (const values of [await client.read(input), await client.read(output), [...processed]])
        expect(byKey(values)).to.deep.equal(byKey(numbers(0, sent)));
      expect(await client.read(queue)).to.have.length(2 * rounds[library]);
      await client.close();
    });
    const outcomes = await Promise.allSettled([loads, killInTurn().finally(() => (hasKilledAll = true))]);
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  });
});
