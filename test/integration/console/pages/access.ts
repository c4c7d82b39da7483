import type { ConsoleTest } from '../console-fixture.ts';

export function testAccess(_test: ConsoleTest): void {}
