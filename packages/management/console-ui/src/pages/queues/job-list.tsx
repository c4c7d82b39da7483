// The jobs of a queue or share group in one state. Listing them locks nothing and counts as no attempt.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { useQuery, type Input, type Output } from '../../api.ts';
import { Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Table } from '../../components/table.tsx';
import { counted, formatCount } from '../../format.ts';
import { hrefWith, parameter } from '../../router.ts';
import { formatAddress, Lag, type Group } from '../groups/backlog.tsx';
import { JobSearchField } from '../jobs/job-search.tsx';
import { CompletedJobs } from './completed-jobs.tsx';
import { DeadJobActions } from './dead-jobs.tsx';
import { jobColumns } from './job-columns.tsx';

type State = Input<'group/jobs'>['state'];

const STATES: Readonly<Record<State, { title: string; meaning: string }>> = {
  waiting: { title: 'Waiting', meaning: 'New jobs wait here for a worker.' },
  active: { title: 'Active', meaning: 'Jobs are active while a worker has them.' },
  retrying: { title: 'Retrying', meaning: 'Failed jobs wait here for their next attempt.' },
  delayed: {
    title: 'Delayed',
    meaning: 'Jobs with a delay and postponed jobs wait here until they are due.',
  },
  'waiting-children': {
    title: 'Parents',
    meaning: 'The parents in flows wait here until their children have ended.',
  },
  dead: {
    title: 'Dead',
    meaning: 'After their last attempt, failed jobs stay here until you resend or discard them.',
  },
};
const BY_URGENCY: readonly State[] = ['retrying', 'waiting', 'dead', 'active', 'waiting-children', 'delayed'];
const NO_DEAD_LETTERS =
  'This group keeps no failed jobs. To keep them, set errors.deadletterqueue.topic.name.';

export function JobList({ group }: { group: Group }) {
  const isQueue = group.kind === 'queue';
  const counts = { ...group.jobs!, 'waiting-children': group.waitingChildren };
  const states = (Object.keys(STATES) as State[]).filter((each) =>
    each === 'waiting-children'
      ? counts[each] > 0 || parameter('state') === each
      : each !== 'delayed' || isQueue || counts.delayed > 0,
  );
  const [initial] = useState(BY_URGENCY.find((each) => counts[each]) ?? 'waiting');
  const showsCompleted = isQueue && parameter('state') === 'completed';
  const state = showsCompleted ? undefined : (states.find((each) => each === parameter('state')) ?? initial);
  const [topic, partition = 0, offset] = parameter('after')?.split(':') ?? [];
  const list = useQuery(
    'group/jobs',
    state && { name: group.groupId, state, topic, partition: Number(partition), offset },
  );
  const stateLink = (each: State | 'completed', content: ComponentChildren) => (
    <a
      key={each}
      class="button"
      href={hrefWith({ state: each, after: undefined })}
      aria-current={each === (state ?? 'completed') ? 'true' : undefined}
    >
      {content}
    </a>
  );
  return (
    <>
      <div class="heading">
        <nav class="row job-states" aria-label="States of jobs">
          {states.map((each) =>
            stateLink(
              each,
              <>
                {STATES[each].title}{' '}
                <strong>
                  {each === 'waiting' ? <Lag count={counts.waiting} of={group} /> : formatCount(counts[each])}
                </strong>
              </>,
            ),
          )}
          {isQueue && stateLink('completed', 'Completed')}
        </nav>
        <div class="row">
          {state === 'dead' && list.data?.jobs.some(({ origin }) => origin) && (
            <DeadJobActions group={group} job="all" />
          )}
          {isQueue && <JobSearchField queue={group.groupId} />}
        </div>
      </div>
      {state === undefined ? (
        <CompletedJobs queue={group.groupId} />
      ) : (
        <Loaded query={list}>{(page) => <JobPage group={group} state={state} page={page} />}</Loaded>
      )}
    </>
  );
}

function JobPage({
  group,
  state,
  page: { jobs, hasMore, offlinePartitions },
}: {
  group: Group;
  state: State;
  page: Output<'group/jobs'>;
}) {
  const isFirst = parameter('after') === undefined;
  const keepsNone = state === 'dead' && group.kind === 'share' && !group.controls?.deadLetterTopic;
  return (
    <>
      {offlinePartitions > 0 && (
        <Notice
          tone="warning"
          title={`The jobs of ${counted(offlinePartitions, 'partition')} without a leader are missing`}
        />
      )}
      <Table
        label={state === 'waiting-children' ? 'Parents' : `${STATES[state].title} jobs`}
        rows={jobs}
        columns={jobColumns(group, state)}
        rowKey={({ record }) => formatAddress(record)}
        empty={
          offlinePartitions === 0 && (
            <Empty
              title={`No ${isFirst ? '' : 'more '}${state === 'waiting-children' ? 'parents' : `${state} jobs`}`}
            >
              <p>{keepsNone ? NO_DEAD_LETTERS : STATES[state].meaning}</p>
            </Empty>
          )
        }
      />
      <div class="row end">
        {!isFirst && (
          <a class="button" href={hrefWith({ after: undefined })}>
            First page
          </a>
        )}
        {hasMore && (
          <a class="button" href={hrefWith({ state, after: formatAddress(jobs.at(-1)!.record) })}>
            Next
          </a>
        )}
      </div>
    </>
  );
}
