// The groups and queues with the largest backlog, and its causes.

import { useQuery } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Section } from '../../components/layout.tsx';
import { Table } from '../../components/table.tsx';
import { groupColumns } from './backlog.tsx';

/** The query reads the offsets of all groups. */
const REFRESH_MS = 60_000;

export function BehindList() {
  const behind = useQuery('groups/behind', {}, REFRESH_MS);
  return (
    <Section title="Backlogs and dead jobs">
      <Loaded query={behind}>
        {({ rows, unreachable }) => (
          <>
            <Table
              label="Groups and queues that are behind"
              rows={rows}
              columns={groupColumns}
              rowKey={({ name }) => name}
              errorOf={({ error }) => error}
              empty={unreachable.length === 0 && <p class="card muted">No backlog was found.</p>}
            />
            {unreachable.map(({ brokerId, error }) => (
              <p key={brokerId} class="muted" title={error.message}>
                The groups of broker {brokerId} may be missing.
              </p>
            ))}
          </>
        )}
      </Loaded>
    </Section>
  );
}
