// The exit code and the next step for each error of an operation. Imports only types, because every command
// loads this file.
import type { OperationError, OperationProblem } from '@tidemark/operations';

const COPY_HINT = 'copy its dead letter to the topic, but then all groups get it';

export const isOperationError = (error: unknown): error is OperationError =>
  error instanceof Error && error.name === 'OperationError';

interface Advice {
  readonly exit: 'failure' | 'usage' | 'notFound';
  readonly hint?: string | undefined;
}

const failure = (hint?: string): Advice => ({ exit: 'failure', hint });
const usage = (hint?: string): Advice => ({ exit: 'usage', hint });
const notFound = (hint?: string): Advice => ({ exit: 'notFound', hint });

export function operationErrorHint(problem: OperationProblem): Advice {
  switch (problem.type) {
    case 'invalid-input':
      return usage(problem.suggestion);
    case 'unknown-partition':
      return notFound(`list them with \`tidemark topic describe ${problem.topic}\``);
    case 'offsets-unknown':
      return failure(
        `find the cause with \`tidemark partition explain ${problem.name}\`, or exclude it with --topic`,
      );
    case 'no-broker-for-replica':
      return failure('add a broker, or reduce the number of replicas with `tidemark topic alter -r`');
    case 'invalid-reassignment':
      return usage(
        'create one with `tidemark reassign plan`: {"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2,3]}]}',
      );
    case 'too-few-brokers':
      return usage('name more brokers; list them with `tidemark broker list`');
    case 'moves-in-progress':
      return failure(
        'wait for them with `tidemark reassign status`, or end them with `tidemark reassign cancel --all`',
      );
    case 'reassignment-in-progress':
      return failure('list them with `tidemark reassign status`, or add these moves with --additional');
    case 'broker-fenced':
      return failure('see why with `tidemark cluster health`');
    case 'broker-unfit':
      return failure('see what to correct with `tidemark cluster health`, or add --allow-unfit');
    case 'broker-drained':
      return failure(`make it available with \`tidemark broker undrain ${problem.brokerId}\``);
    case 'unknown-broker':
      return notFound('list the brokers with `tidemark broker list`');
    case 'already-voter':
      return failure(
        `if its disk was replaced, remove the old voter first: \`tidemark quorum remove-voter ${problem.nodeId}\``,
      );
    case 'unknown-observer':
      return notFound(
        'start it with the controller role and controller.quorum.voters, then see `tidemark quorum status`',
      );
    case 'ambiguous-observer':
      return failure('specify all parts: `tidemark quorum add-voter NODE_ID:DIRECTORY_ID@HOST:PORT`');
    case 'unknown-topic':
      return notFound('list the topics with `tidemark topic list`');
    case 'manifest-conflict':
    case 'aborted':
    case 'resend-failed':
      return failure();
    case 'too-few-partitions':
      return usage(
        'add partitions with `tidemark topic add-partitions`, or repartition the records with --ignore-partitions',
      );
    case 'record-deleted':
    case 'record-not-written':
      return notFound();
    case 'no-record-at-offset':
      return notFound(
        `a scheduled record gets a new offset when it is delivered; until then, show it with \`tidemark schedule show ${problem.name}\``,
      );
    case 'no-dead-letter-topic':
      return notFound(
        `for a share group, set one with \`tidemark group alter ${problem.groupId} --set errors.deadletterqueue.topic.name=TOPIC\`; for topic.process, read the topic ${problem.groupId}-dead`,
      );
    case 'unknown-dead-letter':
      return notFound(`list them with \`tidemark dlq list ${problem.groupId}\``);
    case 'original-deleted':
      return notFound(COPY_HINT);
    case 'record-not-finished':
      return notFound(`list the dead letters with \`tidemark dlq list ${problem.groupId}\``);
    case 'unknown-share-group':
    case 'no-offsets-to-copy':
      return notFound('list the groups with `tidemark group list`');
    case 'no-offsets-to-reset':
      return notFound('name its topics with --topic TOPIC');
    case 'group-has-offsets':
      return failure(
        `see what would change with \`tidemark group seek ${problem.target} --to-group ${problem.source}\``,
      );
    case 'group-has-members':
      return failure(`stop them, and check with \`tidemark group describe ${problem.groupId}\``);
    case 'unknown-queue':
      return notFound('see what exists with `tidemark queue list`');
    case 'invalid-receipt':
      return usage('only a file that `tidemark produce --receipts` wrote can be verified');
    case 'read-stalled':
      return failure('find the cause with `tidemark partition explain`, or raise --timeout');
  }
}
