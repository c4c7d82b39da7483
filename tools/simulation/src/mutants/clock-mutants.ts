// Mistakes that show only if the clock of a host is wrong. `find` refers to the compiled files.

import type { Mutant } from './mutant.ts';

export const clockMutants: readonly Mutant[] = [
  {
    name: 'wrong clock: a node follows a jump of its host',
    file: 'node/dist/clock/cluster-clock.js',
    find: 'return Math.floor(time.originMs + nowMs);',
    replace: 'return hostMs;',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: the latest clock sets the time',
    file: 'controller/dist/brokers/clock-comparison.js',
    find: 'hosts[(hosts.length - 1) >> 1]',
    replace: 'hosts.at(-1)',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: the median counts as a majority',
    file: 'controller/dist/brokers/clock-comparison.js',
    find: 'hosts.filter((each) => clocksAgree(each, medianMs))',
    replace: 'hosts',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: without a majority, the earliest clock sets the time',
    file: 'controller/dist/brokers/clock-comparison.js',
    find: 'nearestTo(known.originMs)',
    replace: 'hosts[0]',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: a broker with a wrong clock keeps its leaderships',
    file: 'controller/dist/brokers/clock-comparison.js',
    find: 'Math.abs(offsetMs) > MAX_CLOCK_OFFSET_MS',
    replace: 'false',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: a corrected clock is never trusted again',
    file: 'controller/dist/brokers/clock-comparison.js',
    find: 'wrong.delete(id)',
    replace: 'void 0',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: retention uses a time that is in doubt',
    file: 'log/dist/retention/log-retention.js',
    find: 'nowMs: confirmedMs',
    replace: 'nowMs',
    expected: ['wrong-clock'],
  },
  {
    name: 'wrong clock: a starting broker does not ask for the time',
    file: 'node/dist/clock/clock-exchange.js',
    find: 'async synchronize() {',
    replace: 'async synchronize() { return;',
    also: [{ find: 'RETRY_MS : ROUND_MS', replace: 'MAX_START_WAIT_MS : ROUND_MS' }],
    expected: ['wrong-clock'],
  },
];
