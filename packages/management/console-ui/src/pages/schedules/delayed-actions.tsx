// The dialogs that deliver, move and delete a delayed record.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { TextField } from '../../components/form.tsx';
import { Time } from '../../components/values.tsx';
import { formatRelativeTime, formatTime } from '../../format.ts';
import { ContentPreview } from './content-preview.tsx';

export type Delayed = Output<'schedules/delayed'>['rows'][number];

const idOf = ({ topic, topicId, partition, offset, leaderEpoch }: Delayed) => ({
  topic,
  topicId,
  partition,
  offset,
  leaderEpoch,
});
const commandOf = (verb: string, { topic, topicId, partition, offset }: Delayed) => [
  'schedule',
  verb,
  `${topic}:${partition}:${offset}`,
  '--topic-id',
  topicId,
];

export const DelayedActions = ({ record }: { record: Delayed }) => (
  <>
    <Action label="Deliver now" title="Deliver this record now?" variant="small">
      <ActionForm
        submit="Deliver now"
        command={[...commandOf('move', record), '--delay', '0s']}
        run={() => post('schedules/delayed/move', idOf(record)).then(() => 'The record is being delivered.')}
      >
        <Preview record={record} />
        <p>
          Consumers get it now instead of at <Time ms={record.deliverAtMs} isExact />.
        </p>
      </ActionForm>
    </Action>
    <Action label="Reschedule" title="Reschedule this record" variant="small">
      <RescheduleForm record={record} />
    </Action>
    <Action label="Delete" title="Delete this delayed record?" variant="small">
      <ActionForm
        submit="Delete record"
        isDestructive
        command={commandOf('cancel', record)}
        run={() =>
          post('schedules/delayed/cancel', idOf(record)).then(() => 'The record will not be delivered.')
        }
      >
        <Preview record={record} />
        <p>This cancels its delivery, and cannot be undone.</p>
      </ActionForm>
    </Action>
  </>
);

const Preview = ({ record }: { record: Delayed }) => (
  <ContentPreview {...record} query={useQuery('schedules/delayed/content', idOf(record), Infinity)} />
);

function RescheduleForm({ record }: { record: Delayed }) {
  const [local, setLocal] = useState(formatTime(record.deliverAtMs).replace(' ', 'T').slice(0, -3));
  const deliverAtMs = new Date(local).getTime();
  const isValid = deliverAtMs >= 0;
  const when = deliverAtMs > Date.now() ? formatRelativeTime(deliverAtMs) : 'at once';
  return (
    <ActionForm
      submit="Reschedule"
      isReady={isValid}
      command={[...commandOf('move', record), '--at', isValid ? new Date(deliverAtMs).toISOString() : 'TIME']}
      run={() =>
        post('schedules/delayed/move', { ...idOf(record), deliverAtMs }).then(
          () => `The record is delivered ${when}.`,
        )
      }
    >
      <Preview record={record} />
      <TextField
        label="Due time"
        type="datetime-local"
        hint={isValid && `In your time zone. The record is delivered ${when}.`}
        value={local}
        onChange={setLocal}
        required
      />
    </ActionForm>
  );
}
