// The active controller sends small messages to silent brokers. If the process is gone, the connection is
// refused and the broker can be fenced long before its session expires. Raft messages do not cover all
// brokers, because the leader sends to a non-voter only after it has contacted this leader. Contract: a probe
// is one byte without meaning or response, and brokers with recent heartbeats get none.

import type { BrokerId, Clock, NodeId, Timer } from '@tidemark/core';
import type { PeerChannel } from './peer-router.ts';

export interface BrokerProbeOptions {
  readonly clock: Clock;
  readonly channel: PeerChannel;
  /** Interval between probes in ms. `Infinity` disables them. */
  readonly intervalMs: number;
  /** Brokers with an active session but without a recent heartbeat. */
  readonly silent: (nowMs: number) => readonly BrokerId[];
}

export class BrokerProbe {
  readonly #options: BrokerProbeOptions;
  #timer: Timer | undefined;

  constructor(options: BrokerProbeOptions) {
    this.#options = options;
    options.channel.onMessage(() => undefined);
  }

  /** Called when this node becomes the active controller. */
  begin(): void {
    this.end();
    if (this.#options.intervalMs !== Infinity) this.#arm();
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(): void {
    const { clock, channel, intervalMs, silent } = this.#options;
    this.#timer = clock.setTimer(intervalMs, () => {
      for (const id of silent(clock.monotonicMs())) {
        const node = id as number as NodeId;
        if (node !== channel.self) channel.sendPrefixed(node, new Uint8Array(1));
      }
      this.#arm();
    });
  }
}
