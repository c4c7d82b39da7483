// Why a group or queue is behind, with the next step for each cause.

import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { ErrorNotice, Notice } from '../../components/feedback.tsx';
import { Copyable, recordHref } from '../../components/values.tsx';
import { href, type Parameters } from '../../router.ts';
import { jobHref } from '../jobs/job-state.tsx';
import { PauseOrResume, RemoveRateLimit } from '../queues/queue-actions.tsx';
import { EditOptions } from '../queues/queue-options.tsx';
import { toneOf, type Cause, type Group } from './backlog.tsx';
import { DeleteOffsets, Skip } from './group-actions.tsx';

export function Causes({ group }: { group: Group }) {
  const { gap, kind, groupId } = group;
  const [section, shown] = [useRef<HTMLElement>(null), useRef(group.causes)];
  // A failing key is no cause while its job is tried again. That must not close the dialog that skips the
  // job.
  const isSkipping =
    shown.current.some(({ record }) => record) && section.current?.querySelector('dialog[open]');
  if (!isSkipping) shown.current = group.causes;
  const causes = shown.current;
  if (causes.length === 0 && !gap) return null;
  return (
    <section ref={section} class="stack" aria-label="Why it is behind">
      {causes.map((cause) => (
        <Notice key={cause.type} tone={toneOf(cause)} title={cause.title} actions={nextStep(group, cause)}>
          <p>{cause.detail}</p>
          {cause.type === 'no-members' && kind === 'queue' && (
            <Copyable text={`tidemark.queue('${groupId}').process(handleJob);`} />
          )}
        </Notice>
      ))}
      {gap && <ErrorNotice title="The figures are incomplete" error={gap} />}
    </section>
  );
}

const link = (text: string, target: string) => (
  <a class="button" href={target}>
    {text}
  </a>
);

export function nextStep(
  group: Group,
  { type, record, jobId, topic, transactionalId }: Cause,
): ComponentChildren {
  const view = (text: string, parameters: Parameters) =>
    link(text, href(group.kind === 'queue' ? 'queue' : 'group', { name: group.groupId, ...parameters }));
  switch (type) {
    case 'no-leader':
      return link('Show cluster health', href('overview'));
    case 'paused':
      return <PauseOrResume group={group} variant="primary" />;
    case 'no-members':
      return link('Show connected clients', href('clients'));
    case 'rebalance':
      return view('Show members', { tab: 'members' });
    case 'unread-topic':
      return <DeleteOffsets group={group} topic={topic!} />;
    case 'open-transaction':
      return link('Show the transaction', href('transactions', { filter: transactionalId }));
    case 'paused-dead-letters':
      return (
        <>
          {topic && link('Configure the topic', href('topic', { name: topic, tab: 'settings' }))}
          {view('Use another topic', { tab: 'settings', filter: 'deadletter' })}
        </>
      );
    case 'retries':
      return view('Show retrying jobs', { state: 'retrying' });
    case 'rate-limit':
      return (
        <>
          {group.kind === 'queue' ? (
            <EditOptions name={group.groupId} label="Change the limit" />
          ) : (
            view('Change the limit', { tab: 'settings', filter: 'share.rate.limit' })
          )}
          <RemoveRateLimit group={group} />
        </>
      );
    case 'max-active':
      return (
        <>
          {group.kind === 'queue' && <EditOptions name={group.groupId} label="Change the limit" />}
          {view('Show active jobs', { state: 'active' })}
        </>
      );
    case 'blocked-results':
    case 'busy':
      return view('Show active jobs', { state: 'active' });
    case 'failing-key':
    case 'slow':
      if (record === undefined) return view('Show workers', { tab: 'members' });
      return (
        <>
          {link(
            group.jobs ? 'Show the job' : 'Show the record',
            jobId === undefined ? recordHref(record) : jobHref(group.groupId, jobId),
          )}
          <Skip group={group} record={record} />
        </>
      );
  }
}
