// `make suite NAME=proxies`: runs the files in deploy/proxies in front of one cluster, all at the same time.
import { setTimeout as pause } from 'node:timers/promises';
import { healthService, recordService } from '@tidemark/grpc';
import { defineScenario, messageOf, option, print, requirePrograms, UsageError } from '@tidemark/harness';
import { until } from '../eventually.ts';
import {
  BACKLOG,
  carriesManyStreams,
  deliversLastMessages,
  EMPTY_TOPIC,
  keepsSlowReader,
  keepsStreamsOpen,
  limitsGuesses,
  survivesStop,
} from './checks.ts';
import { carriesHttpApi, keepsEventSource, keepsStatusesTrue, waitsForJob } from './http-checks.ts';
import { PROXIES, runCommand, startProxiedCluster } from './proxied-cluster.ts';
import type { ProxyClient } from './proxy-client.ts';

const ALL = Object.keys(PROXIES).join(',');
/** The longest default timeout is Envoy's, with 300 s. */
const IDLE_MS = 320_000;
const CHECK_LIMIT_MS = 90_000;
/** The time in which every proxy uses a broker that has become ready. */
const RETURN_MS = 10_000;

export const scenario = defineScenario({
  summary: 'Run the configurations of nginx, HAProxy, Traefik and Envoy in front of three brokers',
  options: {
    proxies: option.text('names', 'the proxies, separated by commas').default(ALL),
    quick: option.flag('do not wait for the timeouts of the proxies'),
  },
  async run({ proxies, quick }, context) {
    const names = proxies.split(',');
    for (const name of names)
      if (!(name in PROXIES)) throw new UsageError(`there is no proxy ${name}; use ${ALL}`);
    requirePrograms(...names);
    const { cluster, clients } = await startProxiedCluster(names, context);
    const topics = names.flatMap((name) =>
      ['', '-SIGTERM', '-SIGKILL', '-SIGTERM-http', '-SIGKILL-http'].map((suffix) => name + suffix),
    );
    for (const topic of [...topics, BACKLOG.topic, EMPTY_TOPIC])
      await runCommand(cluster, 'topic', 'create', topic, '-p', '1', '-r', '3');
    for (const name of names) await runCommand(cluster, 'queue', 'create', `${name}-jobs`);
    const records = Array.from({ length: 5 }, () => ({ value: Buffer.alloc(BACKLOG.bytes) }));
    for (let count = 0; count < BACKLOG.count; count += records.length)
      await cluster.node(1).call(recordService.ProduceRecords, { topic: BACKLOG.topic, records });

    let failures = 0;
    const check = (
      title: string,
      run: (client: ProxyClient) => Promise<unknown>,
      waitMs = 0,
      among = clients,
    ): Promise<unknown> =>
      Promise.all(
        among.map(async (client) => {
          const limit = pause(CHECK_LIMIT_MS + waitMs, 0, { ref: false }).then(() =>
            Promise.reject(new Error('timed out')),
          );
          try {
            const figure = await Promise.race([run(client), limit]);
            print(
              `ok      ${client.name.padEnd(8)} ${title}${typeof figure === 'string' ? `: ${figure}` : ''}`,
            );
          } catch (error) {
            failures += 1;
            print(`FAILED  ${client.name.padEnd(8)} ${title}: ${messageOf(error).slice(0, 400)}`);
          }
        }),
      );

    await check('starts', (client) =>
      until(() => client.call(healthService.Check, {}).then(Boolean, () => false), 30_000),
    );
    if (failures > 0) return { passed: false, detail: 'the logs of the proxies are in the temporary folder' };
    await check('a forged address allows no more guesses', limitsGuesses);
    await check('300 streams on one connection', carriesManyStreams);
    await check('the last messages of a failed stream', deliversLastMessages);
    await check('the HTTP API over both versions of HTTP', carriesHttpApi);
    const idleMs = quick ? 0 : IDLE_MS;
    const wait = quick ? '1s' : '5m';
    await Promise.all([
      check(
        `3 MB on each kind of stream, then ${idleMs / 1000} s idle`,
        (client) => keepsStreamsOpen(client, idleMs),
        idleMs,
      ),
      check('a slow reader with 40 MB ahead', (client) => keepsSlowReader(client, idleMs / 2), idleMs),
      check(`an HTTP request with wait=${wait}`, (client) => waitsForJob(client, wait), idleMs),
    ]);
    for (const [id, signal] of [
      [1, 'SIGTERM'],
      [2, 'SIGKILL'],
    ] as const) {
      const node = cluster.node(id);
      await pause(RETURN_MS);
      const stopped = pause(4_000).then<unknown>(() =>
        signal === 'SIGKILL' ? node.server.kill() : node.server.stop(),
      );
      await Promise.all([
        check(`a broker gets ${signal}`, (client) =>
          survivesStop(client, `${client.name}-${signal}`, stopped),
        ),
        check(`HTTP writes while a broker gets ${signal}`, (client) =>
          keepsStatusesTrue(client, `${client.name}-${signal}-http`, stopped),
        ),
      ]);
      await node.start();
    }
    await Promise.all(cluster.nodes.map(({ server }) => server.kill()));
    // The file for Traefik does not replace its errors.
    const replacing = clients.filter(({ name }) => name !== 'traefik');
    await check('an EventSource while no broker runs', keepsEventSource, 0, replacing);
    return { passed: failures === 0 };
  },
});
