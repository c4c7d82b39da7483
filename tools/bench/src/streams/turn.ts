// One turn of a client: runs each load on a new, healthy topic. A failure becomes the outcome of its load,
// and the turn continues, unless a server has exited.
import { randomUUID } from 'node:crypto';
import { messageOf } from '@tidemark/harness';
import { isReplay, type Workload } from './clients.ts';
import type { Outcome } from './results.ts';

/**
 * A thawed cluster looks healthy until it notices its expired timers. This exceeds the heartbeat interval and
 * Kafka's quorum timeout of 2 s.
 */
const THAWED_STABLE_MS = 3_000;
/**
 * The brokers delete the files of a topic after this time, for which the next load waits. With 0, an idle
 * Kafka broker would look for such files every millisecond.
 */
export const DELETE_DELAY_MS = 100;
const CREATE_ATTEMPTS = 3;

export interface LoadTarget {
  /**
   * Resolves when all brokers were available for `stableMs`, the leaders are spread evenly and all replicas
   * are in sync.
   */
  createTopic(topic: string, partitions: number, stableMs: number): Promise<void>;
  measure(topic: string, workload: Workload, seconds: number): Promise<Outcome>;
  deleteTopic(topic: string, partitions: number): Promise<void>;
  /** Throws if a server has exited. */
  checkRunning(): void;
}

type Progress = (text: string) => void;

const discard = (target: LoadTarget, topic: string, partitions: number, progress: Progress): Promise<void> =>
  target
    .deleteTopic(topic, partitions)
    .catch((error: unknown) => progress(`a topic was not deleted: ${messageOf(error)}`));

/** Leaders that have moved return only after minutes, so each attempt uses a new topic. */
async function healthyTopic(
  target: LoadTarget,
  partitions: number,
  stableMs: number,
  progress: Progress,
): Promise<string> {
  for (let attempt = 1; ; attempt++) {
    const topic = `bench-${randomUUID().slice(0, 8)}`;
    try {
      await target.createTopic(topic, partitions, stableMs);
      return topic;
    } catch (error) {
      target.checkRunning();
      progress(`the cluster is not healthy yet: ${messageOf(error)}`);
      await discard(target, topic, partitions, progress);
      if (attempt === CREATE_ATTEMPTS) throw error;
    }
  }
}

/** The replays must follow `bulk`, whose topic they read. Throws if a server has exited. */
export async function* takeTurn(
  target: LoadTarget,
  workloads: readonly Workload[],
  seconds: number,
  wasFrozen: boolean,
  progress: Progress,
): AsyncGenerator<Outcome & Workload> {
  let topic: string | undefined;
  for (const [at, workload] of workloads.entries()) {
    const { load, partitions } = workload;
    let outcome: Outcome;
    try {
      if (!isReplay(load))
        topic = await healthyTopic(
          target,
          partitions,
          at === 0 && wasFrozen ? THAWED_STABLE_MS : DELETE_DELAY_MS,
          progress,
        );
      outcome =
        topic === undefined
          ? { problem: 'bulk did not complete' }
          : await target.measure(topic, workload, seconds);
    } catch (error) {
      outcome = { problem: messageOf(error) };
    }
    yield { ...workload, ...outcome };
    target.checkRunning();
    if (isReplay(workloads[at + 1]?.load) && (isReplay(load) || outcome.figures !== undefined)) continue;
    if (topic !== undefined) await discard(target, topic, partitions, progress);
    topic = undefined;
  }
}
