// Tracks whether the node is ready, and the reasons if not. grpc.health.v1 is for clients and load balancers:
// it reports whether the node can serve requests. `/readyz` is for supervisors, which stop the next node when
// this one is ready: it also requires that the node has caught up.

import type { HealthRegistry } from '@tidemark/grpc';
import type { CatchUpTracker } from '@tidemark/node';
import type { HealthCheck, HealthReasons } from './http-listener.ts';

export class Readiness {
  readonly #reasons = new Map<string, string>();
  readonly #health: HealthRegistry;
  #catchUp: Pick<CatchUpTracker, 'pending'> | undefined;

  constructor(health: HealthRegistry) {
    this.#health = health;
  }

  /** Marks the node as unable to serve for a named reason, e.g. `starting`, `draining` or `log-folder`. */
  block(name: string, reason: string): void {
    this.#reasons.set(name, reason);
    this.#health.setAll('NOT_SERVING');
  }

  clear(name: string): void {
    if (!this.#reasons.delete(name)) return;
    if (this.#reasons.size === 0) this.#health.setAll('SERVING');
  }

  /** From now on, the node is ready only when it has caught up. */
  require(catchUp: Pick<CatchUpTracker, 'pending'>): void {
    this.#catchUp = catchUp;
  }

  check(path: HealthCheck): HealthReasons {
    if (path === '/readyz') return this.reasons;
    const disk = this.#reasons.get('disk');
    return disk === undefined ? {} : { disk };
  }

  get ready(): boolean {
    return this.#reasons.size === 0 && this.#catchUp?.pending === undefined;
  }

  get reasons(): Readonly<Record<string, string>> {
    if (this.#reasons.size > 0) return Object.fromEntries(this.#reasons);
    const step = this.#catchUp?.pending;
    return step === undefined ? {} : { [step.what]: step.message };
  }
}
