// A load generator with the Node client. It follows the same protocol as the one in Go: a `Phase` for each
// line of input, and a `Tally` for each line of output. Its arguments are the load, the brokers and the
// topic.
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import type { Phase, Tally } from '@tidemark/bench';
import { connect, type Tidemark } from '@tidemark/client';

/** Each client puts its waiting writes into batches, so a single one would hardly load the brokers. */
const CLIENTS = 8;
const DATA = 'x'.repeat(200);
const PACE_INTERVAL_MS = 4;
/** A generator that has fallen further behind skips calls. It could otherwise not read the responses. */
const MAX_LAG_MS = 50;
const PAUSE_AFTER_FAILURE_MS = 10;
const TOO_LATE = 'deadline exceeded';

type Call = () => Promise<unknown>;

const [load, brokers, topicName] = process.argv.slice(2) as [string, string, string];

function callOf(client: Tidemark): Call {
  const [topic, queue] = [client.topic(topicName), client.queue(`${topicName}-jobs`)];
  if (load === 'node-send') return () => topic.send(DATA);
  if (load === 'node-jobs') return () => queue.add(DATA);
  return () => client.transaction((transaction) => topic.send(DATA, { transaction }));
}

async function runPhase(phase: Phase, calls: readonly Call[]): Promise<Tally> {
  const [beganMs, cpuBefore] = [performance.now(), process.cpuUsage()];
  const elapsedMs = (): number => performance.now() - beganMs;
  const durationMs = phase.seconds * 1_000;
  const perSecond = Array.from({ length: phase.seconds }, () => 0);
  const failures = new Map<string, number>();
  let [offered, finished, succeeded] = [0, 0, 0];

  /** Resolves with true if the call has succeeded in time. */
  const call = (): Promise<boolean> => {
    const deadlineMs = elapsedMs() + phase.deadlineMs;
    const finish = (error?: Error): boolean => {
      const nowMs = elapsedMs();
      const failure = nowMs > deadlineMs ? TOO_LATE : error?.message;
      finished++;
      if (failure !== undefined) failures.set(failure, (failures.get(failure) ?? 0) + 1);
      else {
        succeeded++;
        if (nowMs < durationMs) perSecond[Math.floor(nowMs / 1_000)]!++;
      }
      return failure === undefined;
    };
    return calls[offered++ % calls.length]!().then(() => finish(), finish);
  };

  if ('callers' in phase) {
    const loop = async (): Promise<void> => {
      while (elapsedMs() < durationMs) if (!(await call())) await pause(PAUSE_AFTER_FAILURE_MS);
    };
    for (let caller = 0; caller < phase.callers; caller++) void loop();
    await pause(durationMs);
  } else {
    const perMs = phase.rate / 1_000;
    let next = 0;
    while (elapsedMs() < durationMs) {
      const due = elapsedMs() * perMs;
      for (next = Math.max(next, due - MAX_LAG_MS * perMs - 1); next <= due; next++) void call();
      await pause(PACE_INTERVAL_MS);
    }
  }
  const isOpen = (): boolean => finished < offered;
  while (isOpen() && elapsedMs() < durationMs + phase.deadlineMs) await pause(PACE_INTERVAL_MS);

  const kinds: Record<string, number> = isOpen() ? { [TOO_LATE]: offered - finished } : {};
  for (const [reason, count] of failures) {
    const kind = reason.replace(/\d+/g, 'N').slice(0, 120);
    kinds[kind] = (kinds[kind] ?? 0) + count;
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  return { offered, succeeded, perSecond, failures: kinds, cpuSeconds: (user + system) / 1e6 };
}

let calls: readonly Call[] | undefined;
for await (const line of createInterface({ input: process.stdin })) {
  const phase = JSON.parse(line) as Phase;
  // A client has one deadline for all of its calls.
  calls ??= Array.from({ length: CLIENTS }, () =>
    callOf(connect(brokers, { sendTimeout: phase.deadlineMs })),
  );
  process.stdout.write(`${JSON.stringify(await runPhase(phase, calls))}\n`);
}
process.exit(0);
