import type { ConsoleTest } from '../console-fixture.ts';

export function testRecords(_test: ConsoleTest): void {}
