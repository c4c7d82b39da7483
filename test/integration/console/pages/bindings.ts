import type { ConsoleTest } from '../console-fixture.ts';

export function testBindings(_test: ConsoleTest): void {}
