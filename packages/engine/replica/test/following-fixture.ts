// A follower of one partition on a simulated disk, and a leader's log that responds to its requests.

import { TokenBucket } from '@tidemark/async';
import { expect } from 'chai';
import {
  topicIdFromBytes,
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  type PartitionIndex,
} from '@tidemark/core';
import { defaultLogConfig, LogManager, type PartitionLog } from '@tidemark/log';
import { BatchBuilder, validateBatches, type Codecs } from '@tidemark/record';
import { validateFetchPosition, type SubscriptionRequest } from '@tidemark/replication';
import { SimClock, SimDisk, SimPrng } from '@tidemark/simulation';
import type { FollowerFetchSession } from '../src/replication/follower-fetch-session.ts';
import { FollowingReplica } from '../src/replication/following-replica.ts';
import type { ReplicaContext } from '../src/replication/replica-context.ts';

const TOPIC_ID = topicIdFromBytes(new Uint8Array(16).fill(1));
const EPOCH = 1 as LeaderEpoch;
const codecs = {} as Codecs;
export const at = (offset: number): Offset => offset as Offset;

export class FollowingFixture {
  readonly clock = new SimClock();
  readonly disk = new SimDisk();
  readonly errors: string[] = [];
  readonly quota = new TokenBucket();
  readonly #folders: LogManager[] = [];
  readonly requested: SubscriptionRequest[] = [];
  readonly #end = {
    subscribe: (_: unknown, wanted: SubscriptionRequest) => this.requested.push(wanted),
    unsubscribe: () => undefined,
    acknowledged: () => undefined,
    logStartMoved: (_: unknown, logStartOffset: Offset) => this.logStarts.push(logStartOffset),
  } as unknown as FollowerFetchSession;
  /** Log start offsets reported by the follower. */
  readonly logStarts: Offset[] = [];
  sent = 0;
  /** How many of the sent batches the follower has processed. */
  done = 0;

  /** A leader's log with ten records, and a started follower with an empty log. */
  static async begun() {
    const fixture = new FollowingFixture();
    const leader = await fixture.openLog('leader');
    await append(leader, 10);
    const log = await fixture.openLog('follower');
    const replica = fixture.follow(log);
    replica.begin();
    return { scene: fixture, leader, log, replica };
  }

  async openLog(directory: string): Promise<PartitionLog> {
    const { disk, clock } = this;
    const logManager = await LogManager.open({
      disk,
      clock,
      prng: new SimPrng(1),
      directory,
      onOffline: (cause) => expect.fail(String(cause)),
    });
    this.#folders.push(logManager);
    return logManager.openPartition('t-0', TOPIC_ID, defaultLogConfig);
  }

  follow(log: PartitionLog): FollowingReplica {
    const { clock } = this;
    const context = {
      clock,
      settings: { backoffMs: 100 },
      exchange: { followerSession: () => this.#end },
      quotas: { follower: this.quota },
      onError: (cause: unknown) => this.errors.push(String(cause)),
      space: { level: 'free' },
    } as unknown as ReplicaContext;
    return new FollowingReplica({
      context,
      log,
      codecs,
      topicId: TOPIC_ID,
      index: 0 as PartitionIndex,
      leader: 2 as BrokerId,
      leaderEpoch: EPOCH,
      highWatermark: at(0),
      isThrottled: () => true,
      isRepairTarget: () => false,
      checkRoom: () => undefined,
      onLogStart: () => undefined,
      onHighWatermark: () => undefined,
      onInterrupted: () => undefined,
      onAppendForConsumers: () => undefined,
    });
  }

  /**
   * Responds to the follower's last request from the leader's log. Returns whether the position was accepted.
   * The leader claims to have `unsentCount` more committed records.
   */
  async respond(replica: FollowingReplica, leader: PartitionLog, unsentCount = 0): Promise<boolean> {
    const requested = this.requested.at(-1)!.position;
    const decision = validateFetchPosition(requested, leader);
    if (decision.type === 'accepted') {
      const { logStartOffset, logEndOffset } = leader;
      const options = { maxBytes: 1_000_000, upTo: logEndOffset, atLeastOne: true };
      const read = await leader.read(requested.fetchOffset, options);
      if (!read.ok) throw new Error(read.message);
      const progress = { highWatermark: at(logEndOffset + unsentCount), logStartOffset };
      if (read.sizeBytes > 0) {
        const bytes = read.parts[0]!.slice();
        const batches = {
          type: 'batches',
          baseOffset: requested.fetchOffset,
          parts: [bytes],
          sizeBytes: bytes.length,
          ...progress,
        } as const;
        this.sent += 1;
        replica.received(requested, batches, () => (this.done += 1));
      } else replica.onResponse(requested, { type: 'progress', ...progress });
    } else replica.onResponse(requested, decision);
    await this.clock.advance(200);
    return decision.type === 'accepted';
  }

  async close(): Promise<void> {
    await this.clock.settle(Promise.all(this.#folders.map((logManager) => logManager.close())));
  }
}

export async function append(log: PartitionLog, records: number): Promise<void> {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  for (let each = 0; each < records; each++) builder.append(1, null, new Uint8Array(4));
  const bytes = builder.build().slice();
  const valid = validateBatches(bytes, { maxBatchBytes: 1000, maxInflatedBytes: 1000, codecs });
  if (!valid.ok) throw new Error(valid.message);
  const appended = log.append(bytes, valid.batches, { leaderEpoch: EPOCH, origin: 'leader' });
  if (!appended.ok) throw new Error(appended.message);
  await log.flush();
}
