import type { ConsoleTest } from '../console-fixture.ts';

export function testGroups(_test: ConsoleTest): void {}
