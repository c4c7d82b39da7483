// Sends heartbeats to the coordinator and learns about rebalances. Only one request is in flight at a time. A
// request without a response times out early enough for another attempt within the session timeout.
import { TidemarkError, type Clock, type Timer } from '@tidemark/core';
import { errorFromDetail, groupService } from '@tidemark/grpc';
import type { GroupSettings } from '../settings/consumer-settings.ts';
import type { CoordinatorCalls } from './coordinator-calls.ts';
import type { MemberIdentity } from './member-identity.ts';

export interface HeartbeatSenderOptions {
  readonly settings: GroupSettings;
  readonly clock: Clock;
  readonly calls: CoordinatorCalls;
  /** The coordinator no longer accepts the member, or asks it to rejoin. */
  readonly onRefused: (error: TidemarkError, identity: MemberIdentity) => void;
}

export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions;
  #running: AbortController | undefined;
  #timer: Timer | undefined;

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options;
  }

  start(identity: MemberIdentity): void {
    this.stop();
    const running = new AbortController();
    this.#running = running;
    const { clock, settings } = this.#options;
    const beat = (): void => {
      this.#timer = clock.setTimer(settings.heartbeatIntervalMs, () => {
        void this.#send(identity, running.signal).then(() => {
          if (!running.signal.aborted) beat();
        });
      });
    };
    beat();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#running?.abort(new Error('heartbeats have stopped'));
    this.#running = undefined;
  }

  async #send(identity: MemberIdentity, signal: AbortSignal): Promise<void> {
    const { settings, calls, onRefused } = this.#options;
    const request = {
      groupId: settings.groupId,
      generationId: identity.generation,
      memberId: identity.memberId,
      groupInstanceId: settings.instanceId ?? '',
      supportsFilters: true,
    };
    const timeoutMs = Math.min(settings.requestTimeoutMs, Math.ceil(settings.sessionTimeoutMs / 3));
    try {
      const response = await calls.call(groupService.Heartbeat, () => request, { timeoutMs, signal });
      const error = errorFromDetail(response.error);
      if (error !== undefined && !signal.aborted) onRefused(error, identity);
    } catch (error) {
      if (signal.aborted) return;
      // Retriable errors do not get here, because the call retries them.
      const thrown = TidemarkError.wrap(error);
      onRefused(thrown, identity);
    }
  }
}
