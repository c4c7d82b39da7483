import type { ConsoleTest } from '../console-fixture.ts';

export function testSchedules(_test: ConsoleTest): void {}
