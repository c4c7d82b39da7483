// Restarts one of the nodes while thousands of clients hold a stream each. They return with a backoff.
import { setTimeout as pause } from 'node:timers/promises';
import type { HeldStreams } from '@tidemark/bench';
import { print } from '@tidemark/harness';
import { perNode, printCounts, type Trial } from './trial.ts';
import { missedInRestart } from './verdict.ts';

const RESTARTED_ID = 3;
const PARTITIONS = 3;
const STREAMS_PER_TOPIC = 100;
const POLL_INTERVAL_MS = 500;
const STABLE_MS = 5_000;
const GIVE_UP_MS = 120_000;

/** Returns the targets that were missed. */
export async function runRestart(trial: Trial, count: number): Promise<readonly string[]> {
  const { deployment } = trial;
  const topics = Array.from({ length: Math.ceil(count / STREAMS_PER_TOPIC) }, (_, at) => `topic-${at}`);
  await trial.createTopics(topics, PARTITIONS);
  const flags = [`-hold=${count}`, `-topic=${topics.join(',')}`];
  const streams: HeldStreams = trial.startGo(
    [...flags, `-grpc=${deployment.forClients.grpc.join(',')}`],
    false,
  );
  if ((await secondsUntilAllOpen('restart, connecting', streams, count)) === undefined)
    throw new Error(`the nodes have not accepted ${count} streams`);

  const before = await trial.leadership();
  const [returnSeconds, figures] = await trial.observe(async () => {
    const signalledMs = performance.now();
    await deployment.stop(RESTARTED_ID);
    print(`restart: the shutdown took ${((performance.now() - signalledMs) / 1_000).toFixed(1)} s`);
    const returning = secondsUntilAllOpen('restart, returning', streams, count);
    return (await Promise.all([returning, deployment.start(RESTARTED_ID)]))[0];
  });
  print(`  longest turn: ${perNode(figures.longestTurnMs)} ms`);
  print(`  peak RSS: ${perNode(figures.peakRssBytes, 2 ** 20)} MiB`);
  printCounts('logged', figures.logged);
  const after = await trial.leadership();
  return missedInRestart({ ...figures, restartedId: RESTARTED_ID, returnSeconds, before, after });
}

/** The streams must then stay open for a while, which does not count. Returns undefined if it gives up. */
async function secondsUntilAllOpen(
  title: string,
  streams: HeldStreams,
  count: number,
): Promise<number | undefined> {
  const beganMs = performance.now();
  const history: number[] = [];
  const allEnded: Record<string, number> = {};
  let openSinceMs: number | undefined;
  for (let nowMs = 0; nowMs < (openSinceMs === undefined ? GIVE_UP_MS : openSinceMs + STABLE_MS);) {
    await pause(POLL_INTERVAL_MS);
    const { open, ended } = await streams.request({});
    nowMs = performance.now() - beganMs;
    history[Math.floor(nowMs / 1_000)] = open;
    for (const [kind, number] of Object.entries(ended)) allEnded[kind] = (allEnded[kind] ?? 0) + number;
    if (open < count || Object.keys(ended).length > 0) openSinceMs = undefined;
    else openSinceMs ??= nowMs;
  }
  const seconds = openSinceMs === undefined ? undefined : openSinceMs / 1_000;
  const result = seconds === undefined ? 'were never all open' : `were open after ${seconds.toFixed(1)} s`;
  print(`${title}: ${count} streams ${result}`);
  print(`  in each second: ${history.join(' ')}`);
  printCounts('ended', allEnded);
  return seconds;
}
