// Decides when a replica with a damaged batch is copied again. Contract: it serves everything else, and stays
// in the ISR, until another in-sync replica has read its whole log without an error. Being in sync is not
// enough: that replica may be damaged at another place, where this one has the last copy.

import type { PartitionImage } from '@tidemark/controller';
import { failure, TidemarkError, type BrokerId, type Failure, type TopicId } from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import type { ReplicaContext } from './replica-context.ts';
import type { LogIntegrity } from './replica-verifier.ts';

export interface ReplicaRepairOptions {
  readonly context: ReplicaContext;
  readonly topicId: TopicId;
  readonly log: PartitionLog;
  readonly image: () => PartitionImage;
  readonly minInsyncReplicas: () => number;
}

export class ReplicaRepair {
  readonly #options: ReplicaRepairOptions;
  /**
   * Map from each other in-sync broker to the latest result of verifying its replica. Undefined until damage
   * of the local replica has been logged.
   */
  #peers: Map<BrokerId, LogIntegrity> | undefined;
  #isChecking = false;

  constructor(options: ReplicaRepairOptions) {
    this.#options = options;
  }

  /**
   * Verifies the local log if damage is suspected, and looks for an intact replica if it is confirmed. Called
   * every second.
   */
  check(): void {
    const { context, log } = this.#options;
    if (log.isDamageSuspected) context.verifier.local(log);
    if (log.damage === undefined) this.#peers = undefined;
    if (log.damage === undefined || this.#isChecking) return;
    if (this.#peers === undefined) {
      context.onError(new TidemarkError('CORRUPT_MESSAGE', log.damage.message), `${log.name} is damaged`);
      context.observer?.damageFound();
    }
    this.#isChecking = true;
    void Promise.all([log.recheckDamage(), this.#verifyPeers()])
      .catch((cause: unknown) => context.onError(cause, `looking for an intact replica of ${log.name}`))
      .finally(() => (this.#isChecking = false));
  }

  /** An intact replica in `isr`, if this one is damaged. */
  sourceIn(isr: readonly BrokerId[]): BrokerId | undefined {
    if (this.#options.log.damage === undefined) return undefined;
    return isr.find((id) => this.#peers?.get(id) === 'intact');
  }

  /**
   * A broker with an intact in-sync replica, if this damaged replica should now leave the ISR and be copied
   * again. Otherwise undefined.
   */
  get source(): BrokerId | undefined {
    return this.#isPostponed ? undefined : this.sourceIn(this.#options.image().isr);
  }

  /** The damage and the next step, for operators. Undefined if no damage is known. */
  get status(): string | undefined {
    const { damage } = this.#options.log;
    return damage === undefined ? undefined : `${damage.message} ${this.#nextStep}`;
  }

  /**
   * Clients stop at CORRUPT_MESSAGE. They get a retriable error instead while another replica may take over.
   */
  readError(error: Failure): Failure {
    const isDamage = error.error === 'CORRUPT_MESSAGE' && this.#options.log.damage !== undefined;
    if (!isDamage || this.#candidates.length === 0) return error;
    return failure('KAFKA_STORAGE_ERROR', `${error.message} ${this.#nextStep}`);
  }

  get #nextStep(): string {
    if (this.#isPostponed) return 'The repair begins when more replicas are in sync.';
    const { source } = this;
    if (source !== undefined) return `Broker ${source} has an intact replica, so this one is copied again.`;
    const candidates = this.#candidates;
    if (candidates.length > 0) return `Waiting for broker ${candidates.join(' or ')} to verify its replica.`;
    return 'No intact replica is in sync, so this one is kept. Start the other replicas, restore the file, or let consumers skip the batch.';
  }

  /** The other in-sync replicas. */
  get #others(): readonly BrokerId[] {
    const { context, image } = this.#options;
    return image().isr.filter((id) => id !== context.self);
  }

  get #candidates(): readonly BrokerId[] {
    return this.#others.filter((id) => this.#peers?.get(id) !== 'damaged');
  }

  /**
   * Whether a damaged follower delays its repair. It does so if leaving the ISR would stop writes
   * (`min.insync.replicas`), and an out-of-sync replica could still return to prevent that. Waiting is
   * acceptable, because a damaged follower blocks no reader.
   */
  get #isPostponed(): boolean {
    const { context, image, minInsyncReplicas } = this.#options;
    const { leader, isr, replicas } = image();
    const isNeeded = isr.includes(context.self) && isr.length === minInsyncReplicas();
    return leader !== context.self && isNeeded && isr.length < replicas.length;
  }

  async #verifyPeers(): Promise<void> {
    const { context, topicId, image } = this.#options;
    const peers = (this.#peers ??= new Map<BrokerId, LogIntegrity>());
    const others = this.#isPostponed ? [] : this.#others;
    for (const id of peers.keys()) if (!others.includes(id)) peers.delete(id);
    const request = { topicId, partition: image().partition };
    const verify = async (id: BrokerId): Promise<void> => {
      const integrity = await context.verifier.remote(id, request);
      if (integrity !== 'unknown') peers.set(id, integrity);
    };
    await Promise.all(others.map(verify));
  }
}
