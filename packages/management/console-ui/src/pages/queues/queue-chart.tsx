// How many jobs a queue has completed, and how many attempts have failed, in each minute of the last hour.

import { useMemo } from 'preact/hooks';
import { useQuery, type Output } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Chart } from '../overview/chart.tsx';

export const QueueChart = ({ queue }: { queue: string }) => (
  <Loaded query={useQuery('queue/activity', { name: queue })}>
    {(activity) => <Minutes {...activity} />}
  </Loaded>
);

function Minutes({ minutes }: Output<'queue/activity'>) {
  const data = useMemo(
    () => ({
      timestampsMs: minutes.map(({ startMs }) => startMs),
      isPartial: minutes.map(({ isPartial }) => isPartial),
      lines: {
        Completed: minutes.map(({ completed }) => completed),
        'Failed attempts': minutes.map(({ failed }) => failed),
      },
    }),
    [minutes],
  );
  return (
    <Chart
      title="Jobs per minute"
      totalsNote="totals of the last hour; shaded minutes are incomplete"
      unit="count"
      {...data}
    />
  );
}
