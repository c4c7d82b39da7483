// Finds records by key or job ID, in one topic or in all.

import { useLayoutEffect, useState } from 'preact/hooks';
import { get, type Output } from '../../api.ts';
import { Empty, ErrorNotice, Loaded, Notice } from '../../components/feedback.tsx';
import { TextField } from '../../components/form.tsx';
import { Page } from '../../components/layout.tsx';
import { QueueLink, recordHref } from '../../components/values.tsx';
import { counted } from '../../format.ts';
import { href, parameter } from '../../router.ts';
import { RecordTable } from './record-table.tsx';
import { ScanProgress } from './scan-progress.tsx';
import { useScan } from './use-scan.ts';

type Found = Output<'records/find'>;

/** The search pauses after this many. */
const MAX_MATCHES = 100;
const MAX_NAMED_TOPICS = 5;

export function FindPage() {
  const [q = '', topic = ''] = [parameter('q'), parameter('topic')];
  const [fields, setFields] = useState({ q, topic });
  const [repeats, setRepeats] = useState(0);
  useLayoutEffect(() => setFields({ q, topic }), [q, topic]);
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const next = href('find', { q: fields.q.trim(), topic: fields.topic.trim() || undefined });
    if (next === location.hash) setRepeats(repeats + 1);
    else location.assign(next);
  };
  return (
    <Page
      title="Find a record"
      description="Find a record or job, and open it to see what each group has done with it."
    >
      <form class="toolbar" onSubmit={onSubmit}>
        <div class="grow">
          <TextField
            label="Key or job ID"
            type="search"
            required
            value={fields.q}
            onChange={(text) => setFields({ ...fields, q: text })}
          />
        </div>
        <TextField
          label="Topic or queue"
          placeholder="All"
          value={fields.topic}
          onChange={(text) => setFields({ ...fields, topic: text })}
        />
        <button class="primary">Find</button>
      </form>
      {q === '' ? (
        <Empty title="Paste a key or a job ID">
          <p>
            To search in values or by headers, open a <a href={href('topics')}>topic</a>.
          </p>
        </Empty>
      ) : (
        <Results key={JSON.stringify([q, topic, repeats])} q={q} topic={topic || undefined} />
      )}
    </Page>
  );
}

const recordsOf = ({ topics }: Found) =>
  topics.flatMap(({ records }) => records).sort((one, other) => other.timestampMs - one.timestampMs);

function Results({ q, topic }: { q: string; topic: string | undefined }) {
  const scan = useScan<Found>(async (before, signal) => {
    const next = await get(
      'records/find',
      { keyOrJobId: q, topic, after: before?.topics.at(-1)?.topic },
      signal,
    );
    const data = { ...next, topics: [...(before?.topics ?? []), ...next.topics] };
    return { data, continues: data.remainingTopics > 0 && recordsOf(data).length < MAX_MATCHES };
  });
  const address = /^([\w.-]+):(\d+):(\d+)$/.exec(q);
  return (
    <div class="stack">
      {address && (
        <Notice
          tone="info"
          title="This looks like a topic, a partition and an offset"
          actions={
            <a
              class="button"
              href={recordHref({ topic: address[1]!, partition: Number(address[2]), offset: address[3]! })}
            >
              Open the record
            </a>
          }
        />
      )}
      <Loaded query={scan}>
        {(found) => {
          const { topics, remainingTopics } = found;
          const records = recordsOf(found);
          const delayed = topics.filter(({ hasDelayedJob }) => hasDelayedJob);
          const isComplete =
            remainingTopics === 0 && topics.every(({ isPartial, error }) => !isPartial && !error);
          return (
            <>
              <ScanProgress
                scan={scan}
                matches={records.length + delayed.length}
                searched={topics.length}
                remaining={remainingTopics}
                unit="topic"
              />
              {delayed.map((each) => (
                <Notice key={each.topic} tone="info" title="A job with this ID is delayed">
                  <p>
                    It waits in the queue <QueueLink name={each.topic} />, and gets a record when it is due.
                  </p>
                </Notice>
              ))}
              <RecordTable
                rows={records}
                showsTopic
                empty={
                  isComplete &&
                  delayed.length === 0 && (
                    <Empty title={`No record has the key or job ID “${q}”`}>
                      <p>
                        The whole key or ID must match. Retention or compaction may have removed the record.
                      </p>
                    </Empty>
                  )
                }
              />
              <PartlySearched q={q} topics={topics.filter(({ isPartial }) => isPartial)} />
              <Failures topics={topics} />
            </>
          );
        }}
      </Loaded>
    </div>
  );
}

function PartlySearched({ q, topics }: { q: string; topics: Found['topics'] }) {
  if (topics.length === 0) return null;
  return (
    <Notice tone="info" title={`Only the newest records of ${counted(topics.length, 'topic')} were searched`}>
      {topics.map(({ topic: name }) => (
        <p key={name}>
          Search all of {name} <a href={href('topic', { name, tab: 'records', by: 'key', q })}>by key</a> or{' '}
          <a href={href('topic', { name, tab: 'records', by: 'jobId', q })}>by job ID</a>.
        </p>
      ))}
    </Notice>
  );
}

/** One notice for each kind of error. */
function Failures({ topics }: Pick<Found, 'topics'>) {
  return [...new Set(topics.flatMap(({ error }) => error?.code ?? []))].map((code) => {
    const failed = topics.filter(({ error }) => error?.code === code);
    const names = failed
      .slice(0, MAX_NAMED_TOPICS)
      .map(({ topic }) => topic)
      .join(', ');
    const others =
      failed.length > MAX_NAMED_TOPICS
        ? ` and ${counted(failed.length - MAX_NAMED_TOPICS, 'other topic')}`
        : '';
    return (
      <ErrorNotice
        key={code}
        title={`Matches in ${names}${others} may be missing`}
        error={failed[0]!.error!}
      />
    );
  });
}
