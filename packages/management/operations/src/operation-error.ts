// The error of an operation that cannot be carried out. Errors of the cluster are passed on as
// `TidemarkError`.

/** Why an operation failed, with the data that a user interface needs to suggest the next step. */
export type OperationProblem =
  | { readonly type: 'invalid-input'; readonly suggestion: string | undefined }
  | { readonly type: 'unknown-partition'; readonly topic: string }
  | { readonly type: 'offsets-unknown'; readonly name: string }
  | { readonly type: 'no-broker-for-replica' }
  | { readonly type: 'invalid-reassignment' }
  | { readonly type: 'too-few-brokers' }
  | { readonly type: 'moves-in-progress' }
  | { readonly type: 'reassignment-in-progress' }
  | { readonly type: 'broker-fenced' }
  | { readonly type: 'broker-unfit' }
  | { readonly type: 'broker-drained'; readonly brokerId: number }
  | { readonly type: 'unknown-broker' }
  | { readonly type: 'already-voter'; readonly nodeId: number }
  | { readonly type: 'unknown-observer' }
  | { readonly type: 'ambiguous-observer' }
  | { readonly type: 'unknown-topic' }
  | { readonly type: 'manifest-conflict' }
  | { readonly type: 'too-few-partitions' }
  | { readonly type: 'record-deleted' }
  | { readonly type: 'record-not-written' }
  | { readonly type: 'aborted' }
  | { readonly type: 'no-record-at-offset'; readonly name: string }
  | { readonly type: 'no-dead-letter-topic'; readonly groupId: string }
  | { readonly type: 'unknown-dead-letter'; readonly groupId: string }
  | { readonly type: 'original-deleted' }
  | { readonly type: 'record-not-finished'; readonly groupId: string }
  | { readonly type: 'unknown-share-group' }
  | { readonly type: 'resend-failed' }
  | { readonly type: 'no-offsets-to-reset' }
  | { readonly type: 'group-has-offsets'; readonly source: string; readonly target: string }
  | { readonly type: 'no-offsets-to-copy' }
  | { readonly type: 'group-has-members'; readonly groupId: string }
  | { readonly type: 'unknown-queue' }
  | { readonly type: 'invalid-receipt' }
  | { readonly type: 'read-stalled' };

export class OperationError extends Error {
  override readonly name = 'OperationError';
  readonly problem: OperationProblem;

  constructor(problem: OperationProblem, message: string, options?: ErrorOptions) {
    super(message, options);
    this.problem = problem;
  }
}

/** `suggestion` says how to correct the input. */
export const invalidInputError = (message: string, suggestion?: string): OperationError =>
  new OperationError({ type: 'invalid-input', suggestion }, message);
