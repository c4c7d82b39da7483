// One topic: its key figures, its actions and its tabs.

import { useQuery } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Page, Stats, Tabs } from '../../components/layout.tsx';
import { Settings } from '../../components/settings.tsx';
import { counted, formatBytes, formatCount, UNKNOWN } from '../../format.ts';
import { href, parameter } from '../../router.ts';
import { BindingList } from '../bindings/binding-list.tsx';
import { RecordBrowser } from '../records/record-browser.tsx';
import { SendRecord } from '../records/send-record.tsx';
import { DeleteTopic, EmptyTopic } from './topic-deletion.tsx';
import {
  formatBacklog,
  isUnattended,
  MissingBrokers,
  ReaderLink,
  RefusedWrites,
  TopicHealth,
  TopicTraits,
  type Topic,
} from './topic-figures.tsx';
import { TopicGroups } from './topic-groups.tsx';
import { TopicPartitions } from './topic-partitions.tsx';

export function TopicPage() {
  const name = parameter('name') ?? '';
  const query = useQuery('topic', { name });
  const topic = query.data?.topic;
  return (
    <Page
      title={name || 'Topic'}
      parent={{ title: 'Topics', href: href('topics') }}
      badges={
        topic && (
          <>
            <TopicHealth topic={topic} />
            <TopicTraits topic={topic} />
          </>
        )
      }
      actions={
        topic?.internal === false && (
          <>
            <EmptyTopic topic={topic} />
            {topic.queue === undefined ? (
              <DeleteTopic topic={topic} />
            ) : (
              <a class="button" href={href('queue', { name: topic.queue })}>
                Open its queue
              </a>
            )}
            <SendRecord topic={name} />
          </>
        )
      }
    >
      <Loaded query={query}>
        {(data) => (
          <>
            <RefusedWrites topic={data.topic} />
            <MissingBrokers unreachable={data.unreachable} />
            <TopicStats topic={data.topic} />
            <Tabs
              key={data.topic.topicId}
              tabs={[
                { id: 'records', title: 'Records', content: <RecordBrowser topic={name} /> },
                { id: 'partitions', title: 'Partitions', content: <TopicPartitions topic={data.topic} /> },
                { id: 'groups', title: 'Groups', content: <TopicGroups name={name} /> },
                { id: 'bindings', title: 'Bindings', content: <BindingList topic={name} /> },
                { id: 'settings', title: 'Settings', content: <Settings type="topic" name={name} /> },
              ]}
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}

const TopicStats = ({
  topic: { partitionCount, replicationFactor, sizeBytes, remoteBytes, consumers, groupCount, slowest },
}: {
  topic: Topic;
}) => (
  <Stats
    items={[
      {
        label: 'Partitions',
        value: formatCount(partitionCount),
        note: `${counted(replicationFactor, 'replica')} each`,
      },
      {
        label: 'Size',
        value: formatBytes(sizeBytes),
        note: remoteBytes > 0 ? `and ${formatBytes(remoteBytes)} in the object store` : 'of all replicas',
      },
      { label: 'Consumers', value: formatCount(consumers), note: `in ${counted(groupCount, 'group')}` },
      {
        label: 'Largest backlog',
        value: slowest ? formatBacklog(slowest) : UNKNOWN,
        note: slowest && slowest.lag !== 0 && <ReaderLink group={slowest} />,
        tone: slowest && isUnattended(slowest) ? 'warning' : undefined,
      },
    ]}
  />
);
