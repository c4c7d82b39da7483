// Asks the group coordinator whether a client is a member of its share group. Kafka does not check this, so
// that any client can take records.
//
// Contract: a positive response is used for `FRESH_MS`, and longer while the coordinator cannot be reached.

import { struct, text } from '@tidemark/codec';
import { failure, OFFSETS_TOPIC, RecentMap, type Failure } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import {
  batchedCalls,
  RETRIABLE_AT_COORDINATOR,
  type BrokerCalls,
  type CallContext,
} from '@tidemark/replica';

export interface ShareMemberVerifierOptions extends CallContext {
  /** Returns undefined if this broker coordinates the group and knows the member. */
  readonly check: (groupId: string, memberId: string) => Failure | undefined;
}

interface Membership {
  readonly groupId: string;
  readonly memberId: string;
}

const TIMEOUT_MS = 5_000;
const FRESH_MS = 3_000;
/**
 * How long a confirmed membership is trusted while the coordinator is unreachable. This equals the default of
 * `group.share.session.timeout.ms`.
 */
const TRUSTED_MS = 45_000;
/** Maximum number of cached memberships. An entry takes about 300 bytes. */
const MAX_KNOWN = 20_000;

const codec = struct<Membership>({ groupId: text, memberId: text });

export class ShareMemberVerifier {
  readonly #options: ShareMemberVerifierOptions;
  readonly #calls: BrokerCalls<Membership, undefined>;
  /** When each member was confirmed last, on the monotonic clock. */
  readonly #confirmedMs = new RecentMap<string, number>(
    MAX_KNOWN,
    (confirmedMs) => this.#options.clock.monotonicMs() - confirmedMs >= TRUSTED_MS,
  );

  constructor(options: ShareMemberVerifierOptions) {
    const { check } = options;
    this.#options = options;
    this.#calls = batchedCalls(options, {
      kind: requestKinds.shareMembers,
      timeoutMs: TIMEOUT_MS,
      request: codec,
      handle: (batch) => Promise.resolve(batch.map(({ groupId, memberId }) => check(groupId, memberId))),
    });
  }

  /** Resolves with undefined for a member, with UNKNOWN_MEMBER_ID or GROUP_ID_NOT_FOUND for others. */
  async check(groupId: string, memberId: string): Promise<Failure | undefined> {
    const key = `${groupId.length}:${groupId}${memberId}`;
    const nowMs = this.#options.clock.monotonicMs();
    const ageMs = nowMs - (this.#confirmedMs.get(key) ?? -Infinity);
    if (ageMs < FRESH_MS) return undefined;
    const failed = await this.#calls.callCoordinator(OFFSETS_TOPIC, groupId, { groupId, memberId });
    const isUnknown = failed !== undefined && RETRIABLE_AT_COORDINATOR.has(failed.error);
    if (isUnknown && ageMs < TRUSTED_MS) return undefined;
    this.#confirmedMs.delete(key);
    // Report all transient errors as COORDINATOR_NOT_AVAILABLE. Clients would not retry some of the original
    // errors, such as the error of a broker that is still starting.
    if (isUnknown) return noCoordinator(groupId, failed.message);
    if (failed !== undefined) return failed;
    this.#confirmedMs.set(key, nowMs);
    return undefined;
  }
}

const noCoordinator = (groupId: string, why: string): Failure =>
  failure(
    'COORDINATOR_NOT_AVAILABLE',
    `the coordinator of share group ${groupId.slice(0, 64)} cannot be asked at the moment: ${why}`,
  );
