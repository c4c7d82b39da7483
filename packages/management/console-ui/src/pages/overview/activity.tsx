// Charts of the throughput, latency and backlog of the whole cluster.

import type { Output, Query } from '../../api.ts';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { formatDuration } from '../../format.ts';
import { Chart } from './chart.tsx';

type History = Output<'cluster/activity'>;

const HOUR_MS = 3_600_000;

export function Activity({ query }: { query: Query<History> }) {
  const { timestampsMs = [], intervalMs = 0 } = query.data ?? {};
  const spanMs = timestampsMs.length * intervalMs;
  return (
    <Section
      title="Activity"
      actions={
        spanMs > 0 && <span class="muted">Last {spanMs < HOUR_MS ? formatDuration(spanMs) : 'hour'}</span>
      }
    >
      <Loaded query={query}>
        {(history) => (spanMs > 0 ? <Charts {...history} /> : <NoSamples {...history} />)}
      </Loaded>
    </Section>
  );
}

const NoSamples = ({ intervalMs }: History) =>
  intervalMs > 0 ? (
    <Empty title="The charts appear in a moment">
      <p>Brokers take a sample every {formatDuration(intervalMs)}, and keep those of the last hour.</p>
    </Empty>
  ) : (
    <Empty title="The brokers do not record their activity">
      <p>Add a CONSOLE listener to at least one node with the broker role.</p>
    </Empty>
  );

function Charts({ series, unreachable, timestampsMs, isPartial }: History) {
  const times = { timestampsMs, isPartial };
  const missing = unreachable.map(({ brokerId }) => `Broker ${brokerId} does not respond.`);
  return (
    <>
      <div class="charts">
        <Chart
          {...times}
          title="Records per second"
          unit="count"
          lines={{ Produced: series.recordsInPerSecond, Consumed: series.recordsOutPerSecond }}
        />
        <Chart
          {...times}
          title="Bytes per second"
          unit="bytes"
          lines={{ Produced: series.bytesInPerSecond, Consumed: series.bytesOutPerSecond }}
        />
        <Chart
          {...times}
          title="Produce latency"
          unit="ms"
          lines={{ Median: series.produceP50Ms, '99th percentile': series.produceP99Ms }}
        />
        <Chart
          {...times}
          title="Backlog"
          unit="count"
          lines={{ 'Consumer lag': series.consumerLag, 'Waiting jobs': series.waitingJobs }}
        />
      </div>
      {isPartial.includes(true) && (
        <small>
          Shaded times lack the figures of at least one broker.{' '}
          {missing.join(' ') || 'A broker has no history from before its start.'}
        </small>
      )}
    </>
  );
}
