// Measures the accuracy of a client quota. A client limited to 5 MB/s ignores throttling and sends as fast as
// it can for 30 s, from its own process. Another client runs at full speed, both at the same time and alone
// before and after. Then both run without a quota for comparison. Prints the rates. The exit code is 1 if the
// limited client deviates from its rate by more than 10 %, or if the other one drops below half of its rate
// when alone.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { Channel, logService } from '@tidemark/grpc';
import { defineScenario, option, type OptionValues, type Verdict } from '@tidemark/harness';
import type { ProduceStreamResponseOutput } from '@tidemark/messages';
import { WORKER_ENVIRONMENT } from '../worker-process.ts';
import { batchOf } from '../../../packages/server/broker/test/harness.ts';
import { startServer } from '../../../test/integration/start-server.ts';

const RATE = 5_000_000;

if (process.send !== undefined) {
  const [, , clientId = '', address = '', ms] = process.argv;
  process.send(await flood(clientId, address, Number(ms)));
  process.disconnect();
  process.exit(0);
}

const OPTIONS = {
  seconds: option.positive('duration').default(30),
};
type Options = OptionValues<typeof OPTIONS>;

export const scenario = defineScenario({
  summary: 'The accuracy of a quota for a client that ignores throttling',
  options: OPTIONS,
  run,
});

async function run({ seconds }: Options): Promise<Verdict> {
  const server = await startServer();
  const brokers = [server.address];
  const admin = new Admin({ brokers });
  await admin.topics.createMany([
    { name: 'limited', partitions: 1 },
    { name: 'free', partitions: 1 },
  ]);
  await admin.security.alterQuotas({ clientId: 'limited' }, { producer_byte_rate: RATE });

  async function flooder(clientId: string, forMs: number): Promise<number> {
    const child = fork(fileURLToPath(import.meta.url), [clientId, server.address, `${forMs}`], {
      env: WORKER_ENVIRONMENT,
      execArgv: ['--import=tsx', '--conditions=@tidemark/source'],
    });
    const [acked] = (await once(child, 'message')) as [number];
    return acked;
  }

  async function fullSpeed(forMs: number): Promise<number> {
    const producer = new Producer({
      brokers,
      config: { 'client.id': 'free', 'batch.size': 262_144, acks: '1' },
    });
    let acked = 0;
    let failed = 0;
    const value = Buffer.alloc(1000, 120);
    const until = performance.now() + forMs;
    const waiting = new Set<Promise<void>>();
    while (performance.now() < until) {
      for (let at = 0; at < 200; at++) {
        const sent = producer.send({ topic: 'free', value }).then(
          () => {
            if (performance.now() < until) acked += value.length;
          },
          () => {
            failed += 1;
          },
        );
        waiting.add(sent);
        void sent.then(() => waiting.delete(sent));
      }
      if (waiting.size > 10_000) await Promise.race(waiting);
      await new Promise(setImmediate);
    }
    await producer.close();
    if (failed > 0) process.stdout.write(`of the free client ${failed} records failed\n`);
    return acked;
  }

  const mb = (bytes: number, inSeconds: number): string => (bytes / inSeconds / 1e6).toFixed(2);
  const aloneSeconds = Math.min(10, seconds);
  const alone = async (): Promise<number> => (await fullSpeed(aloneSeconds * 1000)) / aloneSeconds;
  const together = (clientId: string, forMs: number) =>
    Promise.all([flooder(clientId, forMs), fullSpeed(forMs)]);

  const before = await alone();
  const [limited, beside] = await together('limited', seconds * 1000);
  const after = await alone();
  const [unlimited, besideUnlimited] = await together('unlimited', aloneSeconds * 1000);
  await admin.close();
  await server.dispose();

  const share = limited / seconds / RATE;
  const mean = (before + after) / 2;
  process.stdout.write(
    [
      `free client alone:      ${mb(before, 1)} MB/s before, ${mb(after, 1)} MB/s after, ${aloneSeconds} s each`,
      `limited to 5 MB/s:      ${mb(limited, seconds)} MB/s over ${seconds} s (${((share - 1) * 100).toFixed(1)} %)`,
      `free client beside it:  ${mb(beside, seconds)} MB/s (${((beside / seconds / mean) * 100).toFixed(0)} % of alone)`,
      `without the quota:      ${mb(unlimited, aloneSeconds)} MB/s, and ${mb(besideUnlimited, aloneSeconds)} MB/s for the free client`,
      '',
    ].join('\n'),
  );
  return { passed: Math.abs(share - 1) <= 0.1 && beside / seconds >= mean / 2 };
}

/** A client that ignores both throttle_ms and acknowledgements. */
async function flood(clientId: string, address: string, forMs: number): Promise<number> {
  const channel = new Channel(address, { clientId });
  const stream = channel.stream(logService.ProduceStream);
  const batch = batchOf(Array.from({ length: 64 }, () => 'x'.repeat(1000)));
  let acked = 0;
  stream.on('error', () => undefined);
  stream.on('data', ({ response }: ProduceStreamResponseOutput) => {
    for (const { error } of response!.results) if (error === null) acked += batch.length;
  });
  const until = performance.now() + forMs;
  for (let id = 0; performance.now() < until; id++) {
    const partitions = [{ topic: 'limited', partition: 0, batches: batch }];
    const more = stream.write({ correlationId: id, request: { acks: 'ACKS_LEADER', partitions } });
    if (!more) await new Promise((resolve) => setTimeout(resolve, 2));
  }
  channel.close();
  return acked;
}
