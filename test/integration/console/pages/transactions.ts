import type { ConsoleTest } from '../console-fixture.ts';

export function testTransactions(_test: ConsoleTest): void {}
