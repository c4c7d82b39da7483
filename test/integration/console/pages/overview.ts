import type { ConsoleTest } from '../console-fixture.ts';

export function testOverview(_test: ConsoleTest): void {}
