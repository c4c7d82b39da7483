// Verifies the logs of this broker, for itself and for brokers that look for an intact replica. Contract: one
// log is read at a time. A request never waits for that: the caller repeats it until there is a result.

import { FieldReader, FieldWriter, integer, struct, uuid } from '@tidemark/codec';
import {
  MAX_INT32,
  type BrokerId,
  type Clock,
  type NodeId,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import type { PartitionLog } from '@tidemark/log';
import { decodeOrReject, requestKinds, type PeerRequests } from '@tidemark/quorum';

/**
 * A response is one byte, the index in this list. `unknown`: the log is still being read or is not open, or
 * its broker did not respond.
 */
const INTEGRITIES = ['unknown', 'intact', 'damaged'] as const;
export type LogIntegrity = (typeof INTEGRITIES)[number];

export interface VerifyRequest {
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
}

export interface ReplicaVerifierOptions {
  readonly clock: Clock;
  readonly requests: Pick<PeerRequests, 'call' | 'serve'>;
  readonly requestTimeoutMs: number;
  readonly findLog: (request: VerifyRequest) => PartitionLog | undefined;
  readonly onError: (cause: unknown, doing: string) => void;
}

/** A log is read again at the earliest after this time, in ms. */
const RESULT_VALID_MS = 60_000;

const requestCodec = struct<VerifyRequest>({
  topicId: uuid<TopicId>(),
  partition: integer<PartitionIndex>(MAX_INT32),
});

export class ReplicaVerifier {
  readonly #options: ReplicaVerifierOptions;
  readonly #results = new WeakMap<
    PartitionLog,
    { readonly integrity: LogIntegrity; readonly untilMs: number }
  >();
  #queue: Promise<void> = Promise.resolve();

  constructor(options: ReplicaVerifierOptions) {
    this.#options = options;
    options.requests.serve(requestKinds.verifyReplica, (_from, body) => {
      const log = options.findLog(
        decodeOrReject('verification', () => requestCodec.read(new FieldReader(body))),
      );
      const integrity = log === undefined ? 'unknown' : this.local(log);
      return Promise.resolve(Uint8Array.of(INTEGRITIES.indexOf(integrity)));
    });
  }

  /** Starts a verification unless there is a recent result. */
  local(log: PartitionLog): LogIntegrity {
    if (log.damage !== undefined) return 'damaged';
    const { clock, onError } = this.#options;
    const known = this.#results.get(log);
    if (known !== undefined && clock.monotonicMs() < known.untilMs)
      return log.isDamageSuspected ? 'unknown' : known.integrity;
    this.#results.set(log, { integrity: 'unknown', untilMs: Infinity });
    this.#queue = this.#queue.then(async () => {
      let integrity: LogIntegrity = 'damaged';
      try {
        if ((await log.verify()) === undefined) integrity = 'intact';
      } catch (cause) {
        onError(cause, `verifying ${log.name}`);
      }
      this.#results.set(log, { integrity, untilMs: clock.monotonicMs() + RESULT_VALID_MS });
    });
    return 'unknown';
  }

  /** Calls `local` on another broker. */
  async remote(broker: BrokerId, request: VerifyRequest): Promise<LogIntegrity> {
    const { requests, requestTimeoutMs } = this.#options;
    const writer = new FieldWriter();
    requestCodec.write(writer, request);
    const to = broker as number as NodeId;
    const response = await requests.call(to, requestKinds.verifyReplica, writer.finish(), requestTimeoutMs);
    return INTEGRITIES[response.ok ? (response.body[0] ?? 0) : 0] ?? 'unknown';
  }
}
