// `make chaos NAME=name`: all tests of real processes under faults, attacks and at scale.
import { runProgram } from '@tidemark/harness';

await runProgram({
  target: 'chaos',
  kind: 'tests',
  scenarios: {
    faults: () => import('./faults-scenario.ts'),
    check: () => import('./check-scenario.ts'),
    failover: () => import('./failover-scenario.ts'),
    repair: () => import('./repair-scenario.ts'),
    power: () => import('./power/scenario.ts'),
    soak: () => import('./soak/scenario.ts'),
    'soak-growth': () => import('./soak/judge-scenario.ts'),
    'full-load': () => import('./full-load-scenario.ts'),
    overload: () => import('./overload/scenario.ts'),
    turns: () => import('./turns/scenario.ts'),
    transactions: () => import('./copy/scenario.ts'),
    queue: () => import('./queue/workers-scenario.ts'),
    waiting: () => import('./queue/waiting-scenario.ts'),
    kafka: () => import('./kafka/clients-scenario.ts'),
    streams: () => import('./kafka/streams-scenario.ts'),
    hostile: () => import('./hostile/scenario.ts'),
    compaction: () => import('./scale/compaction.ts'),
    group: () => import('./scale/groups/work.ts'),
    'large-groups': () => import('./scale/groups/figures.ts'),
    partitions: () => import('./scale/partitions.ts'),
    connections: () => import('./scale/kafka/connections.ts'),
    'idle-streams': () => import('./scale/idle-streams.ts'),
    quota: () => import('./scale/client-quota.ts'),
  },
});
