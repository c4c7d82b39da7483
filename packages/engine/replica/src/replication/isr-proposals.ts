// Sends ISR proposals of all led partitions to the controller, batched and one request at a time. Contract:
// every proposal gets its outcome while its replica leads. Sequential requests keep the proposals of a
// partition in order: none is decided after a later one got its response.

import {
  MAX_RECONCILED_PARTITIONS,
  type AlterPartitionCommand,
  type AlterPartitionResponse,
} from '@tidemark/controller';
import {
  failure,
  isFailure,
  type BrokerEpoch,
  type BrokerId,
  type Failure,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { IsrProposal, ProposalOutcome } from '@tidemark/replication';

/** A partition led by this broker. */
export interface IsrProposer {
  readonly topicId: TopicId;
  readonly index: PartitionIndex;
  /** The replica no longer leads and does not wait for an outcome. */
  readonly isClosed: boolean;
  onAlterPartitionResponse(proposal: IsrProposal, outcome: ProposalOutcome): void;
}

export interface IsrProposalsOptions {
  readonly self: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly requestTimeoutMs: number;
  readonly submit: (
    command: AlterPartitionCommand,
    timeoutMs: number,
  ) => Promise<AlterPartitionResponse | Failure>;
  /** Logs an unexpected exception from `submit`, which indicates a bug. */
  readonly onError: (cause: unknown, doing: string) => void;
}

const NO_RESPONSE = failure('REQUEST_TIMED_OUT', 'The controller did not respond for this partition.');

export class IsrProposals {
  readonly #options: IsrProposalsOptions;
  /** A newer proposal replaces an unsent one of the same partition. */
  readonly #waiting = new Map<IsrProposer, IsrProposal>();
  #isSending = false;
  #isClosed = false;

  constructor(options: IsrProposalsOptions) {
    this.#options = options;
  }

  propose(proposer: IsrProposer, proposal: IsrProposal): void {
    if (this.#isClosed) return;
    this.#waiting.set(proposer, proposal);
    if (this.#isSending) return;
    this.#isSending = true;
    // Deferred, so that proposals of the same event loop turn share a request.
    void Promise.resolve().then(() => this.#send());
  }

  close(): void {
    this.#isClosed = true;
    this.#waiting.clear();
  }

  async #send(): Promise<void> {
    while (!this.#isClosed) {
      const sent = this.#take();
      if (sent.length === 0) break;
      const { self, brokerEpoch, requestTimeoutMs, submit } = this.#options;
      const partitions = sent.map(([{ topicId, index }, proposal]) => ({
        topicId,
        partition: index,
        ...proposal,
      }));
      const response = await submit(
        { type: 'alterPartition', brokerId: self, brokerEpoch, partitions },
        requestTimeoutMs,
      ).catch((cause: unknown) => {
        this.#options.onError(cause, 'changing the in-sync replicas');
        return NO_RESPONSE;
      });
      for (const [at, [proposer, proposal]] of sent.entries()) {
        if (proposer.isClosed) continue;
        const outcome = isFailure(response) ? response : (response.partitions[at] ?? NO_RESPONSE);
        proposer.onAlterPartitionResponse(proposal, outcome);
      }
    }
    this.#isSending = false;
  }

  #take(): readonly (readonly [IsrProposer, IsrProposal])[] {
    const taken: [IsrProposer, IsrProposal][] = [];
    for (const [proposer, proposal] of this.#waiting) {
      if (taken.length >= MAX_RECONCILED_PARTITIONS) break;
      this.#waiting.delete(proposer);
      if (!proposer.isClosed) taken.push([proposer, proposal]);
    }
    return taken;
  }
}
