import type { ConsoleTest } from '../console-fixture.ts';

export function testTopics(_test: ConsoleTest): void {}
