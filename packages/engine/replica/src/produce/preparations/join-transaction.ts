// The first batches of a transaction wait until the coordinator has added the partition to it.

import { invariant } from '@tidemark/core';
import type { AppendPreparation } from '../pending-append.ts';
import type { TransactionVerifications, VerificationGuard } from '../transaction-verifications.ts';
import type { TransactionVerifier } from '../transactions.ts';

interface JoinOptions {
  readonly joins: TransactionVerifications;
  readonly transactions: TransactionVerifier;
}

export function joinTransaction({ joins, transactions }: JoinOptions): AppendPreparation<VerificationGuard> {
  return {
    prepare: ({
      request: { transactionalId, supportsJoin = false },
      partition,
      sent: { batches },
      contains,
    }) =>
      contains.transaction
        ? joins.admit(partition, batches, { transactionalId, supportsJoin }, transactions)
        : undefined,
    recheck: (_append, guard) => {
      invariant(guard !== undefined, 'no stage waits after a partition has joined a transaction');
      return guard();
    },
  };
}
