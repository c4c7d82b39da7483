// The list of topics. It shows which of them have a backlog, and whether a consumer is running.

import { useQuery } from '../../api.ts';
import { Badge, Empty, Loaded } from '../../components/feedback.tsx';
import { Checkbox } from '../../components/form.tsx';
import { Page } from '../../components/layout.tsx';
import { ListFilter, PagedTable, paging, type Column } from '../../components/table.tsx';
import { TopicLink } from '../../components/values.tsx';
import { counted, formatBytes, formatCount, UNKNOWN } from '../../format.ts';
import { href, hrefWith, parameter } from '../../router.ts';
import { CreateTopic } from './create-topic.tsx';
import {
  formatBacklog,
  isUnattended,
  MissingBrokers,
  ReaderLink,
  TopicHealth,
  TopicTraits,
  type Topic,
} from './topic-figures.tsx';

const columns: readonly Column<Topic>[] = [
  {
    title: 'Topic',
    cell: (topic) => (
      <div class="row">
        <TopicLink name={topic.name} />
        <TopicTraits topic={topic} />
      </div>
    ),
  },
  { title: 'Health', cell: (topic) => <TopicHealth topic={topic} /> },
  { title: 'Partitions', kind: 'number', cell: ({ partitionCount }) => formatCount(partitionCount) },
  { title: 'Size', kind: 'number', cell: ({ sizeBytes }) => formatBytes(sizeBytes) },
  {
    title: 'Consumers',
    kind: 'number',
    cell: ({ name, consumers, groupCount }) =>
      groupCount === 0 ? (
        UNKNOWN
      ) : (
        <>
          {formatCount(consumers)} in{' '}
          <a href={href('topic', { name, tab: 'groups' })}>{counted(groupCount, 'group')}</a>
        </>
      ),
  },
  { title: 'Backlog', kind: 'number', cell: ({ slowest }) => (slowest ? formatBacklog(slowest) : UNKNOWN) },
  {
    title: 'Furthest behind',
    cell: ({ slowest }) =>
      slowest &&
      slowest.lag !== 0 && (
        <div class="row">
          <ReaderLink group={slowest} />
          {isUnattended(slowest) && <Badge tone="warning">no consumers</Badge>}
        </div>
      ),
  },
];

const showInternal = (isShown: boolean): void =>
  location.replace(hrefWith({ internal: isShown || undefined, page: undefined }));

/** Each refresh makes all brokers search their groups. */
const REFRESH_MS = 10_000;

export function TopicsPage() {
  const internal = parameter('internal') === 'true';
  const topics = useQuery('topics', { ...paging(), internal }, REFRESH_MS);
  return (
    <Page
      title="Topics"
      description="Logs of records, and how far their consumers are behind."
      actions={
        <>
          <Checkbox label="Internal topics" value={internal} onChange={showInternal} />
          <ListFilter label="Filter topics" />
          <CreateTopic />
        </>
      }
    >
      <Loaded query={topics}>
        {(data) => (
          <>
            <MissingBrokers unreachable={data.unreachable} />
            <PagedTable
              label="Topics"
              data={data}
              columns={columns}
              rowKey={({ name }) => name}
              errorOf={({ error }) => error}
              empty={
                <Empty title="No topics">
                  <p>
                    Create a topic to send records to it. Topics that you may not describe are not listed.
                  </p>
                </Empty>
              }
            />
          </>
        )}
      </Loaded>
    </Page>
  );
}
