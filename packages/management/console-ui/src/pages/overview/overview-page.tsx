// The first page: whether the cluster is healthy, and what it does. Each section loads on its own, so a dead
// broker delays only some of them.

import { useQuery } from '../../api.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Page } from '../../components/layout.tsx';
import { useUser } from '../../session.ts';
import { BehindList } from '../groups/behind-list.tsx';
import { Activity } from './activity.tsx';
import { Brokers } from './brokers.tsx';
import { FirstSteps } from './first-steps.tsx';
import { Health } from './health.tsx';
import { KeyFigures } from './key-figures.tsx';
import { Quorum } from './quorum.tsx';
import { StartLinks } from './start-links.tsx';

const ACTIVITY_REFRESH_MS = 10_000;

export function OverviewPage() {
  const { clusterId, namespace } = useUser();
  // Not repeated, because brokers log and count each denied request.
  const permission = useQuery('cluster/permission', {}, Infinity);
  return (
    <Page
      title="Overview"
      description={namespace === undefined ? `Cluster ${clusterId}` : `Namespace ${namespace}`}
    >
      <Loaded query={permission.error ? { data: { isDenied: false } } : permission}>
        {({ isDenied }) =>
          isDenied ? (
            <>
              <StartLinks />
              <BehindList />
            </>
          ) : (
            <ClusterOverview />
          )
        }
      </Loaded>
    </Page>
  );
}

function ClusterOverview() {
  const cluster = useQuery('cluster', {});
  const activity = useQuery('cluster/activity', {}, ACTIVITY_REFRESH_MS);
  return (
    <>
      <Health />
      {cluster.data?.topicCount === 0 ? (
        <FirstSteps address={cluster.data.address} />
      ) : (
        <>
          <Loaded query={cluster}>{(data) => <KeyFigures cluster={data} activity={activity.data} />}</Loaded>
          <BehindList />
          <Activity query={activity} />
        </>
      )}
      <Brokers hasFenced={(cluster.data?.fencedBrokerCount ?? 0) > 0} />
      <Quorum />
    </>
  );
}
