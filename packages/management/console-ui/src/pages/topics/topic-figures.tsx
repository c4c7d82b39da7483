// The state and backlog of a topic, as the list and the page of a topic show them.

import type { Output } from '../../api.ts';
import { Badge, ErrorNotice, Notice } from '../../components/feedback.tsx';
import { GroupLink, QueueLink } from '../../components/values.tsx';
import { counted, formatCount } from '../../format.ts';
import { href } from '../../router.ts';

export type Topic = Output<'topic'>['topic'];
export type TopicGroup = Output<'topic/groups'>['rows'][number];

export function TopicHealth({
  topic: { leaderless, refusedWrites, underReplicated, isComplete },
}: {
  topic: Topic;
}) {
  if (leaderless > 0) return <Badge tone="bad">{leaderless} without leader</Badge>;
  if (refusedWrites) return <Badge tone="bad">refuses acks=all</Badge>;
  if (underReplicated > 0) return <Badge tone="warning">{underReplicated} under-replicated</Badge>;
  return isComplete ? <Badge tone="good">in sync</Badge> : <Badge tone="warning">no response</Badge>;
}

export function RefusedWrites({ topic: { refusedWrites, partitionCount } }: { topic: Topic }) {
  if (!refusedWrites) return null;
  return (
    <div role="alert">
      <Notice
        tone="bad"
        title={`Writes with acks=all are refused in ${formatCount(refusedWrites.partitionCount)} of ${counted(partitionCount, 'partition')}`}
      >
        <p>
          {refusedWrites.cause.replace(/\.?$/, '.')} The <a href={href('overview')}>overview</a> names the
          brokers to start or repair.
        </p>
      </Notice>
    </div>
  );
}

export const TopicTraits = ({
  topic: { name, internal, queue, accessMode = 'read-write' },
}: {
  topic: Topic;
}) => (
  <>
    {internal && <Badge>internal</Badge>}
    {queue === name && (
      <a class="badge info" href={href('queue', { name })}>
        queue
      </a>
    )}
    {accessMode !== 'read-write' && <Badge tone="warning">{accessMode}</Badge>}
  </>
);

export function formatBacklog({ lag, isUpperBound }: TopicGroup): string {
  if (lag < 0) return 'unknown';
  return `${isUpperBound ? '≤ ' : ''}${formatCount(lag)}`;
}

export const isUnattended = ({ lag, consumers }: TopicGroup): boolean => lag > 0 && consumers === 0;

export const ReaderLink = ({ group: { groupId, isQueue } }: { group: TopicGroup }) =>
  isQueue ? <QueueLink name={groupId} /> : <GroupLink name={groupId} />;

export const MissingBrokers = ({ unreachable }: Pick<Output<'topic'>, 'unreachable'>) => (
  <>
    {unreachable.map(({ brokerId, error }) =>
      error.code === 'NETWORK_EXCEPTION' || error.code === 'REQUEST_TIMED_OUT' ? (
        <Notice key={brokerId} tone="warning" title={`Broker ${brokerId} does not respond`}>
          <p>Its figures and groups may be missing.</p>
        </Notice>
      ) : (
        <ErrorNotice
          key={brokerId}
          title={`Figures and groups of broker ${brokerId} may be missing`}
          error={error}
        />
      ),
    )}
  </>
);
