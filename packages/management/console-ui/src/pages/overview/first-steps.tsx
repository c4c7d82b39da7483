// What to do with a cluster that has no topics.

import { Section } from '../../components/layout.tsx';
import { Command } from '../../components/values.tsx';
import { href } from '../../router.ts';

export function FirstSteps({ address }: { address: string | undefined }) {
  const brokers = address === undefined ? [] : ['--brokers', address];
  return (
    <Section
      title="First steps"
      description="This cluster has no topics yet. Charts appear here when it has one."
    >
      <ol class="card steps">
        <li>
          <p>
            <strong>Create a topic</strong> under <a href={href('topics')}>Topics</a>, or in a terminal.
          </p>
          <Command args={['topic', 'create', 'greetings', ...brokers]} />
        </li>
        <li>
          <p>
            <strong>Send a record.</strong> The page of the topic can also send and show records.
          </p>
          <Command args={['produce', 'greetings', ...brokers]} stdin="hello" />
        </li>
        <li>
          <p>
            <strong>Read it.</strong> Consumers appear under <a href={href('clients')}>Clients</a>, and jobs
            under <a href={href('queues')}>Queues</a>.
          </p>
          <Command args={['consume', 'greetings', '--from', 'start', ...brokers]} />
        </li>
      </ol>
    </Section>
  );
}
