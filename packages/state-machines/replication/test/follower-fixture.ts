// A follower with its log, connected to a leader's log. Records a transcript of their messages.

import type { LeaderEpoch, Offset } from '@tidemark/core';
import {
  validateFetchPosition,
  PartitionFollower,
  type RequestedPosition,
  type FollowerFetchResponse,
  type FollowerStep,
} from '@tidemark/replication';
import { EpochLog } from './epoch-log.ts';

export const BACKOFF_MS = 1000;

/** Creates a log from a description: '1x3 2x1' means three records of epoch 1, then one of epoch 2. */
export function logOf(history: string, start = 0): EpochLog {
  const log = new EpochLog();
  log.start = start;
  for (const run of history.split(' ').filter((each) => each !== '')) {
    const [epoch, count] = run.split('x').map(Number);
    log.append(epoch!, count!);
  }
  return log;
}

export class FollowerFixture {
  nowMs = 0;
  readonly log: EpochLog;
  readonly transcript: string[] = [];
  follower: PartitionFollower;
  position: RequestedPosition | undefined;
  last: FollowerStep = { type: 'none' };

  constructor(log: EpochLog, leaderEpoch: number, highWatermark = 0) {
    this.log = log;
    this.follower = this.#newFollower(leaderEpoch, highWatermark);
  }

  get hw(): number {
    return this.follower.highWatermark;
  }

  /** Simulates metadata with a new leader epoch. */
  newEpoch(leaderEpoch: number): this {
    this.follower = this.#newFollower(leaderEpoch, this.hw);
    return this.begin();
  }

  begin(): this {
    return this.take(this.follower.begin(this.log));
  }

  /** Executes the step and adds it to the transcript. */
  take(step: FollowerStep): this {
    this.last = step;
    if (step.type === 'fetch') {
      this.position = step.position;
      this.transcript.push(`asks from ${step.position.fetchOffset}, epoch ${step.position.lastFetchedEpoch}`);
    } else if (step.type === 'truncate') {
      this.log.truncateTo(step.to);
      this.transcript.push(
        `truncates to ${step.to}${step.losesCommitted ? ', losing committed records' : ''}`,
      );
      return this.take(this.follower.truncated(this.log));
    } else if (step.type === 'truncateFully') {
      this.log.truncateFully(step.to);
      this.transcript.push(
        `restarts at ${step.to}${step.losesCommitted ? ', losing committed records' : ''}`,
      );
      return this.take(this.follower.truncated(this.log));
    } else if (step.type === 'wait') {
      this.transcript.push(`waits ${step.untilMs - this.nowMs} ms`);
    }
    return this;
  }

  respond(response: FollowerFetchResponse, requested = this.position!): this {
    return this.take(this.follower.onResponse(requested, response, this.log, this.nowMs));
  }

  /**
   * Exchanges messages with the leader until the follower has all records. `highWatermark` is the leader's.
   */
  follow(leader: EpochLog, highWatermark: number = leader.logEndOffset): this {
    for (let round = 0; round < 20; round++) {
      const decision = validateFetchPosition(this.position!, leader);
      if (decision.type === 'accepted') {
        this.transcript.push('is accepted');
        return this.fetch(leader, highWatermark);
      }
      if (decision.type === 'diverging') {
        this.transcript.push(`response: epoch ${decision.epoch} ends at ${decision.endOffset}`);
      } else {
        this.transcript.push(`response: ${decision.type}`);
      }
      this.respond(decision);
      if (this.follower.state !== 'fetching') return this;
    }
    throw new Error('the logs do not converge');
  }

  fetch(leader: EpochLog, highWatermark: number = leader.logEndOffset): this {
    const progress = { highWatermark: highWatermark as Offset, logStartOffset: leader.logStartOffset };
    const { position } = this;
    for (let offset: number = this.log.nextOffset; offset < leader.logEndOffset; offset++) {
      const record = leader.at(offset)!;
      const step = this.follower.onResponse(
        position!,
        {
          type: 'batches',
          baseOffset: offset as Offset,
          firstBatchOffset: offset as Offset,
          lastEpoch: record.epoch as LeaderEpoch,
          isIntact: true,
          ...progress,
        },
        this.log,
        this.nowMs,
      );
      if (step.type !== 'append') throw new Error(`did not append: ${step.type}`);
      this.log.push(record);
    }
    this.take(this.follower.onResponse(position!, { type: 'progress', ...progress }, this.log, this.nowMs));
    this.follower.advance(this.log.nextOffset);
    return this;
  }

  #newFollower(leaderEpoch: number, highWatermark: number): PartitionFollower {
    return new PartitionFollower({
      leaderEpoch: leaderEpoch as LeaderEpoch,
      highWatermark: highWatermark as Offset,
      backoffMs: BACKOFF_MS,
    });
  }
}
