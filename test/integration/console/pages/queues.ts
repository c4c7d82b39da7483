import type { ConsoleTest } from '../console-fixture.ts';

export function testQueues(_test: ConsoleTest): void {}
