// A release as the chart describes it. `chart.test.ts` compares the two.
import type { Release } from '../../../packages/cli/src/commands/kubernetes/release.ts';

export const SAMPLE_RELEASE: Release = {
  brokers: 3,
  node: {
    name: 'tidemark',
    domain: 'shop.svc.cluster.local',
    clusterId: 'shop.tidemark',
    voters: [1, 2, 3],
    hasSeparateControllers: false,
    replicationFactor: 3,
    hasAuthentication: false,
    hasConsole: false,
    rackNodeLabel: 'topology.kubernetes.io/zone',
    config: {},
  },
  podChecksum: '',
  isOffline: false,
  terminationGracePeriodSeconds: 60,
  requireHealthy: true,
  throttle: '50MiB',
  definitions: { topics: [], queues: [], acls: [], quotas: [] },
  prune: false,
  allowDataLoss: [],
};
