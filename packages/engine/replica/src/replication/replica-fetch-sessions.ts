// All fetch sessions of one broker, as a follower and as a leader, over one channel between the nodes.
// Contract: one session per pair of brokers and direction, regardless of the number of shared partitions.

import type { TokenBucket, ListeningClock } from '@tidemark/async';
import {
  type BrokerEpoch,
  type BrokerId,
  type BufferPool,
  type Clock,
  MAX_TIMER_MS,
  type NodeId,
  releaseBytes,
  TidemarkError,
} from '@tidemark/core';
import type { PeerChannel } from '@tidemark/quorum';
import { decodeSessionMessage, encodeSessionMessage, type SessionMessage } from '@tidemark/replication';
import { FollowerFetchSession } from './follower-fetch-session.ts';
import {
  LeaderFetchSession,
  type SessionEndpointOptions,
  type LeaderLookup,
} from './leader-fetch-session.ts';
import type { ReplicationSettings } from './replication-settings.ts';

export interface ReplicaFetchSessionsOptions {
  readonly brokerEpoch: BrokerEpoch;
  readonly clock: Clock;
  readonly listening: ListeningClock;
  readonly buffers: BufferPool;
  readonly channel: PeerChannel;
  readonly settings: ReplicationSettings;
  readonly find: LeaderLookup;
  /** Quota for throttled followers. */
  readonly quota: TokenBucket;
  readonly onError: (cause: unknown, doing: string) => void;
}

export class ReplicaFetchSessions {
  readonly #options: ReplicaFetchSessionsOptions;
  /**
   * `#followerSessions` maps a leader's ID to the session in which this broker follows it. `#leaderSessions`
   * maps a follower's ID to the session in which this broker serves it.
   */
  readonly #followerSessions = new Map<BrokerId, FollowerFetchSession>();
  readonly #leaderSessions = new Map<BrokerId, LeaderFetchSession>();
  #unreadable = 0;
  #isClosed = false;

  constructor(options: ReplicaFetchSessionsOptions) {
    this.#options = options;
    options.channel.onMessage(({ from, payload }) => this.#receive(from as number as BrokerId, payload));
    options.channel.onArriving((from) => this.#linkBusy(from as number as BrokerId));
  }

  /** Number of unreadable messages from other brokers. */
  get unreadable(): number {
    return this.#unreadable;
  }

  followerSession(leader: BrokerId): FollowerFetchSession {
    let end = this.#followerSessions.get(leader);
    if (end === undefined) {
      const { brokerEpoch } = this.#options;
      end = new FollowerFetchSession({ ...this.#endOptions(leader), brokerEpoch });
      this.#followerSessions.set(leader, end);
    }
    return end;
  }

  /**
   * Called when this broker may have become the leader of more partitions. Checks requests that arrived too
   * early.
   */
  rolesChanged(): void {
    for (const end of this.#leaderSessions.values()) end.rolesChanged();
  }

  close(): void {
    this.#isClosed = true;
    for (const end of this.#followerSessions.values()) end.close();
    for (const end of this.#leaderSessions.values()) end.close();
  }

  #receive(from: BrokerId, payload: Uint8Array): void {
    if (this.#isClosed) return;
    const decoded = decodeSessionMessage(payload);
    if (!decoded.ok) {
      this.#unreadable += 1;
      this.#options.onError(TidemarkError.from(decoded), `reading a message from broker ${from}`);
      return;
    }
    const { message } = decoded;
    if (isReplicating(message)) this.#linkBusy(from);
    if (message.type === 'follower') this.#leaderSession(from).receive(message);
    else this.#followerSessions.get(from)?.receive(message);
  }

  /**
   * Keeps both sessions with a broker from timing out while batches are being transferred. They share the
   * same connections, so their keep-alive messages can wait behind the batches of either session, and a new
   * session would only send the same batches again. A lost message is still detected as a gap.
   */
  #linkBusy(peer: BrokerId): void {
    this.#followerSessions.get(peer)?.linkBusy();
    this.#leaderSessions.get(peer)?.linkBusy();
  }

  #leaderSession(follower: BrokerId): LeaderFetchSession {
    let end = this.#leaderSessions.get(follower);
    if (end === undefined) {
      const { find, quota } = this.#options;
      end = new LeaderFetchSession({ ...this.#endOptions(follower), find, quota });
      this.#leaderSessions.set(follower, end);
    }
    return end;
  }

  #send(peer: BrokerId, message: SessionMessage): boolean {
    const { buffers, channel } = this.#options;
    let fields!: Uint8Array;
    const parts = encodeSessionMessage(message, 1, (bytes) => (fields = buffers.acquire(bytes)));
    const isSent = channel.sendBulk(peer as number as NodeId, parts);
    releaseBytes(fields);
    return isSent;
  }

  #endOptions(peer: BrokerId): SessionEndpointOptions {
    const { clock, listening, settings, onError } = this.#options;
    return {
      peer,
      listening,
      settings,
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        setTimer: (delayMs, callback) => clock.setTimer(Math.min(delayMs, MAX_TIMER_MS), callback),
      },
      send: (message) => this.#send(peer, message),
      onError,
    };
  }
}

/** Whether the message shows that batches are moving, in either direction. */
function isReplicating(message: SessionMessage): boolean {
  if (message.type === 'leader') return message.responses.some(({ response }) => 'parts' in response);
  return message.type === 'follower' && message.acknowledged.length > 0;
}
