// The dialogs that run, change and delete a recurring record.

import { useState } from 'preact/hooks';
import { post, useQuery, type Output } from '../../api.ts';
import { Action, ActionForm } from '../../components/action.tsx';
import { Notice } from '../../components/feedback.tsx';
import { TextField } from '../../components/form.tsx';
import { Time } from '../../components/values.tsx';
import { formatTime } from '../../format.ts';
import { useUser } from '../../session.ts';
import { ContentPreview } from './content-preview.tsx';

export type Recurring = Output<'schedules/recurring'>['rows'][number];

const idOf = ({ topic, partition, name }: Recurring) => ({ topic, partition, name });
export const recurringAddress = ({ topic, partition, name }: Recurring): string =>
  `${topic}:${partition}:${name}`;

export function RecurringActions({ record }: { record: Recurring }) {
  const { name } = record;
  return (
    <>
      <Action label="Run now" title={`Run ${name} now?`} variant="small">
        <ActionForm
          submit="Run now"
          command={['schedule', 'run', recurringAddress(record)]}
          run={() =>
            post('schedules/recurring/run', idOf(record)).then(
              ({ offset }) => `Wrote ${name} at offset ${offset}.`,
            )
          }
        >
          <Preview record={record} />
          <p>This writes one extra record. The last and the next run of the schedule stay as they are.</p>
        </ActionForm>
      </Action>
      <Action label="Reschedule" title={`Reschedule ${name}`} variant="small">
        <RescheduleForm record={record} />
      </Action>
      <Action label="Delete" title={`Delete the schedule ${name}?`} variant="small">
        <ActionForm
          submit="Delete schedule"
          isDestructive
          command={[
            'schedule',
            'cancel',
            recurringAddress(record),
            ...(/^\d+$/.test(name) ? ['--recurring'] : []),
          ]}
          run={() =>
            post('schedules/recurring/cancel', idOf(record)).then(({ isChanged }) =>
              isChanged ? `Deleted ${name}.` : `${name} was already deleted.`,
            )
          }
        >
          <Preview record={record} />
          <p>
            This cancels the run at <Time ms={record.nextAtMs} isExact /> and all later ones.
          </p>
          <DeployNotice />
        </ActionForm>
      </Action>
    </>
  );
}

const Preview = ({ record }: { record: Recurring }) => (
  <ContentPreview {...record} query={useQuery('schedules/recurring/content', idOf(record), Infinity)} />
);

const DeployNotice = () => (
  <Notice tone="warning" title="The next deploy may undo this">
    <p>
      Applications usually declare their schedules at every start, and a manifest does so whenever it is
      applied. Make the same change there.
    </p>
  </Notice>
);

function RescheduleForm({ record }: { record: Recurring }) {
  const [cron, setCron] = useState(record.cron);
  const [timeZone, setTimeZone] = useState(record.timeZone);
  const { principal } = useUser();
  const { name, owner = principal } = record;
  return (
    <ActionForm
      submit="Reschedule"
      command={['schedule', 'change', recurringAddress(record), '--cron', cron, '--time-zone', timeZone]}
      run={() =>
        post('schedules/recurring/change', { ...idOf(record), cron, timeZone }).then(
          ({ nextAtMs }) => `${name} runs next at ${formatTime(nextAtMs)}.`,
        )
      }
    >
      <Preview record={record} />
      <div class="field-pairs">
        <TextField
          label="Cron expression"
          hint="Minute, hour, day, month and weekday, such as 30 7 * * MON-FRI."
          value={cron}
          onChange={setCron}
          required
        />
        <TextField
          label="Time zone"
          hint="Such as Europe/Berlin."
          value={timeZone}
          onChange={setTimeZone}
          required
        />
      </div>
      <DeployNotice />
      {owner !== principal && (
        <Notice tone="warning" title={`You replace ${owner} as the owner`}>
          <p>
            The schedule then runs with your permissions. If {owner} declares it again, that fails unless it
            has the delete permission on the topic.
          </p>
        </Notice>
      )}
    </ActionForm>
  );
}
