// One turn of a system: runs each load on a new, healthy topic. A failure becomes the outcome of its load, and the turn continues.
import { randomUUID } from 'node:crypto';
import { messageOf } from '@tidemark/harness';
import type { Load, Outcome } from './results.ts';

/** A thawed cluster looks healthy until it notices its expired timers. This exceeds the heartbeat interval and Kafka's quorum timeout of 2 s. */
const THAWED_STABLE_MS = 3_000;
const STABLE_MS = 400;
const CREATE_ATTEMPTS = 3;

export interface LoadTarget {
  /** Resolves when all brokers were available, the leaders spread evenly and all replicas in sync for `stableMs`. */
  createTopic(topic: string, stableMs: number): Promise<void>;
  measure(topic: string, load: Load, seconds: number): Promise<Outcome>;
  deleteTopic(topic: string): Promise<void>;
}

type Progress = (text: string) => void;

const discard = (target: LoadTarget, topic: string, progress: Progress): Promise<void> =>
  target
    .deleteTopic(topic)
    .catch((error: unknown) => progress(`a topic was not deleted: ${messageOf(error)}`));

/** Leaders that have moved return only after minutes, so each attempt uses a new topic. */
async function healthyTopic(target: LoadTarget, stableMs: number, progress: Progress): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    const topic = `bench-${randomUUID().slice(0, 8)}`;
    try {
      await target.createTopic(topic, stableMs);
      return topic;
    } catch (error) {
      progress(`the cluster is not healthy yet: ${messageOf(error)}`);
      await discard(target, topic, progress);
      if (attempt === CREATE_ATTEMPTS) throw error;
    }
  }
}

/** Runs `work` on a new, healthy topic, and deletes it afterwards. */
export async function withHealthyTopic<T>(
  target: LoadTarget,
  wasFrozen: boolean,
  progress: Progress,
  work: (topic: string) => Promise<T>,
): Promise<T> {
  const topic = await healthyTopic(target, wasFrozen ? THAWED_STABLE_MS : STABLE_MS, progress);
  try {
    return await work(topic);
  } finally {
    await discard(target, topic, progress);
  }
}

/** `replay` must follow `bulk`, whose topic it reads. */
export async function* takeTurn(
  target: LoadTarget,
  loads: readonly Load[],
  seconds: number,
  progress: Progress,
): AsyncGenerator<Outcome & { readonly load: Load }> {
  let topic: string | undefined;
  for (const [at, load] of loads.entries()) {
    let outcome: Outcome;
    try {
      if (load !== 'replay')
        topic = await healthyTopic(target, at === 0 ? THAWED_STABLE_MS : STABLE_MS, progress);
      outcome =
        topic === undefined
          ? { problem: 'bulk did not complete' }
          : await target.measure(topic, load, seconds);
    } catch (error) {
      outcome = { problem: messageOf(error) };
    }
    yield { load, ...outcome };
    if (loads[at + 1] === 'replay' && outcome.figures !== undefined) continue;
    if (topic !== undefined) await discard(target, topic, progress);
    topic = undefined;
  }
}
