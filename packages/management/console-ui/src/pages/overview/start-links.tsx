// The overview for a user who may not describe the cluster.

import { Section } from '../../components/layout.tsx';
import { href } from '../../router.ts';
import { useUser } from '../../session.ts';

export function StartLinks() {
  const { namespace } = useUser();
  const links: [title: string, target: string, text: string][] = [
    ['Topics', href('topics'), 'Browse, follow and send records.'],
    ['Queues', href('queues'), 'See why jobs wait or fail, and resend dead letters.'],
    ['Groups', href('groups'), 'Check the members and the lag of consumer groups.'],
    ['Find a record', href('find'), 'Follow a key or job ID to each group.'],
    ['Schedules', href('schedules'), 'See what runs next, and what has run.'],
    namespace === undefined
      ? ['Bindings', href('bindings'), 'See which records go to which group.']
      : ['Your namespace', href('namespace', { name: namespace }), 'Compare its usage with its limits.'],
  ];
  return (
    <Section title="Where to start" description="Each page lists what your user may see.">
      <div class="columns">
        {links.map(([title, target, text]) => (
          <a key={title} class="card start-link" href={target}>
            <strong>{title}</strong>
            <p class="muted">{text}</p>
          </a>
        ))}
      </div>
      {namespace === undefined && (
        <small>Health, charts and brokers need the permission DESCRIBE on the cluster.</small>
      )}
    </Section>
  );
}
