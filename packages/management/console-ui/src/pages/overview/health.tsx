// The findings of `tidemark cluster health`: causes first, each with its fix.

import { useQuery, type Output } from '../../api.ts';
import { Badge, ErrorNotice, Loaded, Notice } from '../../components/feedback.tsx';
import { Command, Copyable } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { href } from '../../router.ts';
import { Summary } from './summary.tsx';

type Report = Output<'cluster/health'>;

export function Health() {
  const health = useQuery('cluster/health', {});
  return (
    <section class="stack" aria-label="Health" aria-live="polite">
      {health.error ? (
        // The previous report could claim that all is well.
        <ErrorNotice title="The health of the cluster is unknown" error={health.error} />
      ) : (
        <Loaded query={health}>
          {(report) => (report.healthy ? <Healthy /> : <Problems {...report} />)}
        </Loaded>
      )}
      {health.data?.notes.map((note) => (
        <Notice key={note} tone="info" title="Not checked">
          <p>{note}.</p>
        </Notice>
      ))}
      {health.data?.drainedBrokers.map((id) => (
        <Notice
          key={id}
          tone="info"
          title={`Broker ${id} is drained`}
          actions={<Command args={['broker', 'undrain', id]} />}
        >
          <p>It gets no new leaders or replicas.</p>
        </Notice>
      ))}
      {!health.error && health.data?.summary && (
        // A screen reader would otherwise announce the age of the backup at each refresh.
        <div aria-live="off">
          <Summary {...health.data.summary} />
        </div>
      )}
    </section>
  );
}

const Healthy = () => (
  <Notice tone="good" title="The cluster is healthy">
    <p>All brokers and controllers respond, every partition has a leader, and all replicas are in sync.</p>
  </Notice>
);

function Problems({ reasons, complete, nodeId }: Report) {
  const isCritical = reasons.some(({ severity }) => severity === 'critical');
  return (
    <Notice
      tone={isCritical ? 'bad' : 'warning'}
      title={`The cluster has ${counted(reasons.length, 'problem')}`}
    >
      {reasons.length > 1 && <p>Start with the first one. It often causes the others.</p>}
      {!complete && <p>This is the view of node {nodeId}, which is not the active controller.</p>}
      <ol class="problems">
        {reasons.map((reason) => (
          <Problem key={reason.detail} {...reason} />
        ))}
      </ol>
    </Notice>
  );
}

function Problem({ severity, detail, remedy, command }: Report['reasons'][number]) {
  const topic = /^tidemark (?:topic describe|partition explain) ([^\s:]+)/.exec(command)?.[1];
  return (
    <li>
      <Badge tone={severity === 'critical' ? 'bad' : 'warning'}>{severity}</Badge>
      <div>
        <p>
          <strong>{detail}</strong>
        </p>
        <p>
          {remedy}. {topic && <a href={href('topic', { name: topic, tab: 'partitions' })}>Open {topic}</a>}
        </p>
      </div>
      {command && <Copyable text={command} />}
    </li>
  );
}
