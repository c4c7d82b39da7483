// The dialogs that end a transaction in place of its application.

import { useState } from 'preact/hooks';
import { post } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Notice } from '../../components/feedback.tsx';
import { Facts } from '../../components/layout.tsx';
import { Time } from '../../components/values.tsx';
import { TransactionPartitions, type Transaction } from './transaction-partitions.tsx';

interface Props {
  transactionalId: string;
  transaction: Transaction;
}

export function TransactionActions(props: Props) {
  const { state } = props.transaction;
  return (
    <>
      {state === 'Prepared' && (
        <Action label="Commit" title="Commit this prepared transaction?" variant="small">
          <DecisionForm verb="commit" {...props} />
        </Action>
      )}
      {(state === 'Prepared' || state === 'Ongoing') && (
        <Action label="Abort" title="Abort this transaction?" variant="small">
          <DecisionForm verb="abort" {...props} />
        </Action>
      )}
    </>
  );
}

const TEXTS = {
  commit: {
    submit: 'Commit transaction',
    done: 'Committed the transaction.',
    effect: 'Its records become visible, and blocked consumers continue.',
    condition:
      'Commit only if the database has committed its part. Otherwise, consumers get records of something that has not happened.',
  },
  abort: {
    submit: 'Abort transaction',
    done: 'Aborted the transaction.',
    effect: 'Blocked consumers skip its records, and continue with those of other producers.',
    condition: 'Abort only if the database has rolled back. Otherwise, consumers never learn of its change.',
  },
};

function DecisionForm({ verb, transactionalId, transaction: latest }: Props & { verb: keyof typeof TEXTS }) {
  // A refresh must not replace the transaction that the user is checking.
  const [transaction] = useState(latest);
  const { state, producerEpoch, producerId, startTimestampMs } = transaction;
  const { submit, done, effect, condition } = TEXTS[verb];
  const isPrepared = state === 'Prepared';
  return (
    <ActionForm
      submit={submit}
      isDestructive
      confirmName={isPrepared ? verb : undefined}
      command={['transaction', verb, transactionalId]}
      run={() =>
        post(`transactions/${verb}`, {
          transactionalId,
          expected: { state, producerEpoch, startTimestampMs },
        }).then(() => done)
      }
    >
      <Facts
        items={{
          'Transactional ID': transactionalId,
          Producer: `${producerId}, epoch ${producerEpoch}`,
          Started: <Time ms={startTimestampMs} isExact />,
          Partitions: <TransactionPartitions transaction={transaction} />,
        }}
      />
      <p>
        {effect} {!isPrepared && 'Its producer is fenced and must be restarted.'}
      </p>
      {isPrepared && (
        <Notice tone="warning" title="Check the database of the application first">
          <p>{condition}</p>
        </Notice>
      )}
    </ActionForm>
  );
}
