// `make bench NAME=name`: all benchmarks.
import { runProgram } from '@tidemark/harness';

await runProgram({
  target: 'bench',
  kind: 'benchmarks',
  scenarios: {
    streams: () => import('./streams/scenario.ts'),
    queues: () => import('./queues/scenario.ts'),
    overload: () => import('./overload/scenario.ts'),
    routing: () => import('./routing/scenario.ts'),
    client: () => import('./client/scenario.ts'),
    single: () => import('./single/scenario.ts'),
    priorities: () => import('./priorities/scenario.ts'),
    schedules: () => import('./schedules/scenario.ts'),
    scaling: () => import('./scaling/scenario.ts'),
    transactions: () => import('./transactions/scenario.ts'),
    outbox: () => import('./outbox/scenario.ts'),
    console: () => import('./console/scenario.ts'),
    tiering: () => import('./tiering/scenario.ts'),
    'tiered-volume': () => import('./tiering/volume-scenario.ts'),
    groups: () => import('./groups/scenario.ts'),
  },
});
