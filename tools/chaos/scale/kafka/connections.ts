// Measures a broker with many connections of Kafka clients: most are idle, some are group members, and some
// wait for records. A healthy producer runs beside them. Run it on an idle machine.
//
// CPU times are those of the broker process, in percent of one core. The results depend on the machine, so
// there is no pass or fail. The exit code is 1 if a request failed.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Admin } from '@tidemark/client/admin';
import { defineScenario, option, processUsage, type OptionValues, type Verdict } from '@tidemark/harness';
import { WORKER_ENVIRONMENT } from '../../worker-process.ts';
import { batchOf } from '../../../../packages/server/broker/test/harness.ts';
import { listGroups, produce } from '../../../../packages/server/kafka/src/generated/apis.ts';
import { RawClient } from '../../../../packages/server/kafka/test/raw-client.ts';
import { startServer } from '../../../../test/integration/start-server.ts';
import { PARTITIONS, TOPIC, type Done, type Order } from './clients.ts';

const KIB = 1024;
const PRODUCE_EVERY_MS = 10;

interface Memory {
  readonly rss: number;
  /** The heap and buffers in use. */
  readonly held: number;
}

const OPTIONS = {
  connections: option.positive('number of connections').default(5_000),
  groups: option.positive('connections that are group members').default(1_000),
  fetchers: option.positive('connections that wait for records').default(1_000),
  seconds: option.positive('duration of each measurement').default(15),
  profile: option.text('dir', 'write CPU profiles of the servers to this folder'),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'The cost of thousands of Kafka connections, group members and waiting consumers',
  options: OPTIONS,
  run,
});

async function run(values: Options): Promise<Verdict> {
  const { connections, groups, fetchers, seconds } = values;
  const server = await startServer({
    // The signal collects garbage, so that the heap contains only what is in use.
    nodeOptions: [
      ...['--expose-gc', '--import=data:text/javascript,process.on("SIGUSR2",()=>{gc();gc()})'],
      ...(values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`]),
    ],
    settings: { listeners: 'CLIENT://127.0.0.1:0,KAFKA://127.0.0.1:0,HTTP://127.0.0.1:0' },
  });
  const port = Number(server.listeners.KAFKA!.split(':')[1]);
  const admin = new Admin({ brokers: [server.address] });
  await admin.topics.createMany([
    { name: TOPIC, partitions: PARTITIONS },
    { name: 'healthy', partitions: 1 },
  ]);
  await admin.close();
  const clients = fork(fileURLToPath(new URL('clients.ts', import.meta.url)), {
    env: WORKER_ENVIRONMENT,
    execArgv: ['--import=tsx', '--conditions=@tidemark/source'],
  });

  function row(what: string, figure: string): void {
    const line = `${what.padEnd(58)} ${figure}`;
    process.stdout.write(`${line}\n`);
  }

  let failures = 0;
  async function order(what: Order): Promise<void> {
    clients.send(what);
    const [done] = (await once(clients, 'message')) as [Done];
    failures += done.failures;
    if (done.failures > 0)
      row(`failed requests until the end of "${what.do}"`, `${done.failures} (${done.lastFailure})`);
  }

  /** User and system time of the broker, in ms. */
  const cpuMs = (): number => processUsage(server.pid).cpuSeconds * 1_000;

  /** Time that the broker's main thread was ready to run while other processes used all cores, in ms. */
  function starvedMs(): number {
    return Number(readFileSync(`/proc/${server.pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  }

  async function metrics(): Promise<string> {
    const headers = { connection: 'close' };
    return (await fetch(`http://${server.listeners.HTTP}/metrics`, { headers })).text();
  }

  /** Requests that the broker has served since its start, except ApiVersions. */
  async function requestCount(): Promise<number> {
    const counts = (await metrics()).matchAll(/^tidemark_request_latency_seconds_count\S* (\S+)/gm);
    return [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
  }

  async function memory(): Promise<Memory> {
    process.kill(server.pid, 'SIGUSR2');
    const page = await metrics();
    const gauge = (name: string): number => Number(new RegExp(`^${name} (\\S+)`, 'm').exec(page)![1]);
    return {
      rss: processUsage(server.pid).rssBytes,
      held: gauge('nodejs_heap_size_used_bytes') + gauge('nodejs_external_memory_bytes'),
    };
  }

  const mib = (bytes: number): string => (bytes / KIB / KIB).toFixed(1);
  const shown = ({ rss, held }: Memory): string => `RSS ${mib(rss)} MiB, heap and buffers ${mib(held)} MiB`;

  async function cpu(what: string): Promise<void> {
    const responded = await requestCount();
    const startedMs = performance.now();
    const before = cpuMs();
    await pause(seconds * 1000);
    const usedMs = cpuMs() - before;
    const tookMs = performance.now() - startedMs;
    const rate = ((await requestCount()) - responded) / (tookMs / 1000);
    row(`CPU, ${what}`, `${((usedMs / tookMs) * 100).toFixed(1)} %, ${rate.toFixed(0)} requests/s`);
  }

  const healthy = await RawClient.connect(port);
  const records = batchOf(['healthy']);

  /** Writes a record at a time, each fsynced. */
  async function latency(what: string): Promise<void> {
    const times: number[] = [];
    const before = starvedMs();
    const untilMs = performance.now() + seconds * 1000;
    while (performance.now() < untilMs) {
      const startedMs = performance.now();
      const partitionData = [{ index: 0, records }];
      const { responses } = await healthy.call(produce, 11, {
        acks: -1,
        timeoutMs: 10_000,
        topicData: [{ name: 'healthy', topicId: '', partitionData }],
      });
      if (responses[0]!.partitionResponses[0]!.errorCode !== 0) failures += 1;
      times.push(performance.now() - startedMs);
      await pause(PRODUCE_EVERY_MS);
    }
    const starved = (((starvedMs() - before) / (seconds * 1000)) * 100).toFixed(0);
    times.sort((a, b) => a - b);
    const at = (share: number): string => times[Math.floor(times.length * share)]!.toFixed(1);
    row(
      `Produce, ${what}`,
      `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${times.at(-1)!.toFixed(1)} ms; the broker waited for a core ${starved} % of the time`,
    );
  }

  async function stableGroups(): Promise<number> {
    return (await healthy.call(listGroups, 5, { statesFilter: ['Stable'], typesFilter: [] })).groups.length;
  }

  async function connect(): Promise<void> {
    const startedMs = performance.now();
    const before = cpuMs();
    await order({ do: 'connect', port, count: connections });
    const tookMs = performance.now() - startedMs;
    row(
      `${connections} clients connected, ApiVersions and Metadata answered`,
      `${(tookMs / 1000).toFixed(1)} s, ${((cpuMs() - before) / 1000).toFixed(1)} s CPU`,
    );
  }

  try {
    await latency('no other client');
    const empty = await memory();
    row('memory, no other client', shown(empty));
    await cpu('no other client');

    await connect();
    const idle = await memory();
    row(`memory, ${connections} idle connections`, shown(idle));
    const each = (part: keyof Memory): string => ((idle[part] - empty[part]) / connections / KIB).toFixed(1);
    row('memory per idle connection', `RSS ${each('rss')} KiB, heap and buffers ${each('held')} KiB`);
    await cpu(`${connections} idle connections`);
    await latency(`${connections} idle connections`);

    const joinedMs = performance.now();
    const joinedCpuMs = cpuMs();
    await order({ do: 'join', count: groups });
    while (failures === 0 && (await stableGroups()) < groups) await pause(100);
    row(
      `${groups} groups joined and Stable`,
      `${((performance.now() - joinedMs) / 1000).toFixed(1)} s, ${((cpuMs() - joinedCpuMs) / 1000).toFixed(1)} s CPU`,
    );
    await cpu(`${groups} groups with heartbeats`);
    await latency(`${groups} groups with heartbeats`);

    await order({ do: 'fetch', count: fetchers });
    await pause(1_000);
    await cpu(`the same and ${fetchers} waiting consumers`);
    await latency(`the same and ${fetchers} waiting consumers`);
    row('memory, the same', shown(await memory()));

    await order({ do: 'disconnect' });
    await pause(2_000);
    row('memory, all disconnected', shown(await memory()));
    await connect();
    await order({ do: 'disconnect' });
    await pause(2_000);
    row('memory, all connected and disconnected again', shown(await memory()));
  } finally {
    clients.disconnect();
    if (values.profile !== undefined) await server.stop();
    await server.dispose();
  }
  return { passed: failures === 0, detail: `${failures} requests failed` };
}
