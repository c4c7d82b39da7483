// `make suite NAME=name`: the tests that `make test-all` leaves out, because they need other programs or take
// minutes.
import { runProgram } from '@tidemark/harness';

await runProgram({
  target: 'suite',
  kind: 'tests',
  scenarios: {
    clients: () => import('./clients/scenario.ts'),
    compose: () => import('./deploy/compose/scenario.js'),
    'compose-upgrade': () => import('./upgrade/compose-scenario.js'),
    differential: () => import('../packages/server/kafka/test/differential/suite.ts'),
    'follower-reads': () => import('./follower-reads/scenario.ts'),
    fuzz: () => import('./fuzz.ts'),
    'grpc-pipeline': () => import('./deploy/grpc-pipeline/scenario.js'),
    hosts: () => import('./deploy/hosts/scenario.js'),
    kubernetes: () => import('./deploy/kubernetes/scenario.js'),
    libraries: () => import('./clients/pauses-scenario.ts'),
    migration: () => import('./migration/scenario.ts'),
    monitoring: () => import('./deploy/monitoring/scenario.js'),
    proxies: () => import('./proxies/scenario.ts'),
    'rolling-restart': () => import('./deploy/rolling-restart/scenario.js'),
    shop: () => import('./deploy/shop/scenario.js'),
    upgrade: () => import('./upgrade/scenario.js'),
  },
});
