// Checks periodically whether a running node can still serve: it must be in contact with the controller and
// up to date with the metadata. The result goes to `Readiness` and from there to `/readyz` and
// grpc.health.v1. An election, or a controller that is unavailable for less than the session timeout, does
// not change the result. Otherwise every election would mark all nodes as not ready.

import type { BrokerConfig } from '@tidemark/config';
import type { Clock, Timer } from '@tidemark/core';
import type { CatchUpTracker } from '@tidemark/node';
import type { BrokerLifecycle, MetadataNode } from '@tidemark/quorum';
import type { Readiness } from './readiness.ts';

export interface ReadinessMonitorOptions {
  readonly clock: Clock;
  readonly config: BrokerConfig;
  readonly readiness: Readiness;
  readonly metadata: Pick<MetadataNode, 'quorum' | 'appliedOffset'>;
  readonly catchUp: Pick<CatchUpTracker, 'pending' | 'reset'>;
  /** Undefined on a node without the broker role. */
  readonly lifecycle: Pick<BrokerLifecycle, 'isIsolated'> | undefined;
}

const POLL_INTERVAL_MS = 500;
/** A node that lacks more committed metadata records than this is reported as not ready. */
const FAR_BEHIND_RECORDS = 1_000;

export class ReadinessMonitor {
  readonly #options: ReadinessMonitorOptions;
  #timer: Timer | undefined;
  #leaderSeenMs: number;

  constructor(options: ReadinessMonitorOptions) {
    this.#options = options;
    this.#leaderSeenMs = options.clock.monotonicMs();
    options.readiness.require(options.catchUp);
    this.#schedule();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(POLL_INTERVAL_MS, () => {
      this.#check();
      this.#schedule();
    });
  }

  #check(): void {
    const { clock, config, readiness, metadata, catchUp, lifecycle } = this.#options;
    const sessionMs = config.get('broker.session.timeout.ms');
    const evaluate = (name: string, reason: string | undefined): void => {
      if (reason === undefined) readiness.clear(name);
      else {
        readiness.block(name, reason);
        catchUp.reset();
      }
    };
    evaluate(
      'registered',
      lifecycle?.isIsolated === true
        ? `the controller has not responded to this broker for ${sessionMs} ms: its partitions may have new leaders`
        : undefined,
    );
    const nowMs = clock.monotonicMs();
    const { leader, commitOffset } = metadata.quorum;
    if (leader !== undefined) this.#leaderSeenMs = nowMs;
    const behind = commitOffset - metadata.appliedOffset;
    evaluate(
      'caught-up',
      nowMs - this.#leaderSeenMs >= sessionMs
        ? `there has been no known quorum leader for ${sessionMs} ms: the metadata of this node may be out of date`
        : behind > FAR_BEHIND_RECORDS
          ? `${behind} committed metadata records are not yet applied on this node`
          : undefined,
    );
  }
}
