// Counts and deletes the groups and transactional IDs with the prefix of a namespace, at all of their
// coordinators.
//
// Contract: a result covers every partition of both internal topics. Groups are deleted with their members,
// and open transactions are aborted.
import { fixedBackoff, retry, Sleeper } from '@tidemark/async';
import { type CodecValue, flag, integer, struct, text } from '@tidemark/codec';
import {
  type BrokerId,
  failure,
  type Failure,
  isFailure,
  isInNamespace,
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
} from '@tidemark/core';
import { type GroupId, NO_PARTITIONS } from '@tidemark/group';
import { requestKinds } from '@tidemark/quorum';
import { type BrokerCalls, brokerCalls, type CallContext } from '@tidemark/replica';
import { isOpen } from '@tidemark/transaction';
import type { GroupCoordinator } from '../group/index.ts';
import type { TransactionCoordinator } from '../transaction/index.ts';

const CALL_TIMEOUT_MS = 5_000;
const RETRIES = { ...fixedBackoff(50), timeoutMs: 15_000 };
/** Maximum number of groups that a broker deletes, and of open transactions that it aborts, in one call. */
const MAX_PER_CALL = 1_000;

const count = integer(Number.MAX_SAFE_INTEGER);
const requestCodec = struct({ namespace: text, deletes: flag });
/**
 * A broker's response. `partitions` is the number of internal topic partitions that the broker has searched,
 * so that the caller can tell whether all were covered.
 */
const countsCodec = struct({ groups: count, transactionalIds: count, partitions: count });
type Request = CodecValue<typeof requestCodec>;
type Counts = CodecValue<typeof countsCodec>;

interface Options extends CallContext {
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
}

export class NamespaceContents {
  readonly #options: Options;
  readonly #calls: BrokerCalls<Request, Counts>;
  readonly #sleeper: Sleeper;

  constructor(options: Options) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
    this.#calls = brokerCalls(options, {
      kind: requestKinds.namespaceContents,
      timeoutMs: CALL_TIMEOUT_MS,
      request: requestCodec,
      response: () => countsCodec,
      handle: (request) => this.#handle(request),
    });
  }

  /** Counts the groups and transactional IDs with the prefix of `namespace`, which need not exist. */
  count(namespace: string): Promise<Counts | Failure> {
    return retry(this.#sleeper, RETRIES, () => this.#callAll({ namespace, deletes: false }));
  }

  /**
   * Deletes all groups and transactional IDs of a namespace, which the metadata must already mark as being
   * deleted.
   */
  delete(namespace: string): Promise<Failure | undefined> {
    return retry(this.#sleeper, RETRIES, async () => {
      const left = await this.#callAll({ namespace, deletes: true });
      if (isFailure(left)) return left;
      if (left.groups + left.transactionalIds === 0) return undefined;
      return failure(
        'REQUEST_TIMED_OUT',
        `${left.groups} groups and ${left.transactionalIds} transactional IDs are left`,
      );
    });
  }

  close(): void {
    this.#sleeper.close();
  }

  async #callAll(request: Request): Promise<Counts | Failure> {
    const image = this.#options.image();
    const partitions = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].flatMap(
      (name) => image.topicByName(name)?.partitions ?? [],
    );
    const leaders = new Set(
      partitions.map(({ leader }) => leader).filter((leader): leader is BrokerId => leader >= 0),
    );
    const total = { groups: 0, transactionalIds: 0, partitions: 0 };
    for (const counts of await Promise.all([...leaders].map((id) => this.#calls.call(id, request)))) {
      if (isFailure(counts)) return counts;
      total.groups += counts.groups;
      total.transactionalIds += counts.transactionalIds;
      total.partitions += counts.partitions;
    }
    if (total.partitions === partitions.length) return total;
    return failure('COORDINATOR_NOT_AVAILABLE', 'some groups or transactional IDs have no coordinator');
  }

  async #handle({ namespace, deletes }: Request): Promise<Counts | Failure> {
    const { groups, transactions, image } = this.#options;
    const isOwn = (name: string): boolean => isInNamespace(namespace, name);
    // A late request must not empty a namespace that was created again.
    const isDeleted = (name: string): boolean =>
      isOwn(name) && image().namespaceOf(name)?.isDeleting === true;
    // Failed deletions are ignored. The remaining groups and IDs are counted below, so the caller tries
    // again.
    if (deletes) await this.#deleteSome(isDeleted);
    const [ofGroups, ofTransactions] = [groups.list(), transactions.list()];
    return (
      ofGroups.failure ??
      ofTransactions.failure ?? {
        groups: ofGroups.groups.filter(({ groupId }) => isOwn(groupId)).length,
        transactionalIds: ofTransactions.transactions.filter(({ transactionalId }) => isOwn(transactionalId))
          .length,
        partitions: groups.status.partitions.active + transactions.status.partitions.active,
      }
    );
  }

  async #deleteSome(isDeleted: (name: string) => boolean): Promise<void> {
    const { groups, transactions } = this.#options;
    // InitProducerId aborts the open transaction of its transactional ID, even a prepared one.
    const aborts = transactions
      .list()
      .transactions.filter(
        ({ transactionalId, transaction }) => isDeleted(transactionalId) && isOpen(transaction),
      )
      .slice(0, MAX_PER_CALL)
      .map(
        ({ transactionalId }) =>
          transactions.send({ type: 'initProducerId', transactionalId, timeoutMs: 1, expected: undefined })
            .response,
      );
    await Promise.all(aborts);
    await transactions.remove(isDeleted);
    const own = groups.list().groups.filter(({ groupId }) => isDeleted(groupId));
    await Promise.all(own.slice(0, MAX_PER_CALL).map(({ groupId }) => deleteWithMembers(groups, groupId)));
  }
}

/** Members of share groups can only leave with a heartbeat. */
const LEAVING_SHARE_MEMBER = {
  type: 'consumerHeartbeat',
  isShare: true,
  memberEpoch: -1,
  clientId: '',
  clientHost: '',
  maxWaitMs: 0,
  owned: NO_PARTITIONS,
  rack: undefined,
  topics: undefined,
  pattern: undefined,
  assignor: undefined,
  instanceId: undefined,
  rebalanceTimeoutMs: undefined,
  mayDescribe: () => false,
} as const;

async function deleteWithMembers(groups: GroupCoordinator, groupId: GroupId): Promise<void> {
  const described = groups.describe(groupId);
  if (!described.ok) return;
  const { type, members } = described.group;
  const leaves = members.map(({ memberId, instanceId }) =>
    type === 'share'
      ? groups.send({ ...LEAVING_SHARE_MEMBER, groupId, memberId })
      : groups.send({ type: 'leave', groupId, members: [{ memberId, instanceId, reason: undefined }] }),
  );
  await Promise.all(leaves.map(({ response }) => response));
  await groups.send({ type: 'deleteGroup', groupId }).response;
}
