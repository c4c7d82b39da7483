// Settings that are often passed next to `config` instead of inside it. They would have no effect, so the
// compiler and the client reject them.
import { TidemarkError } from '@tidemark/core';
import type { UnknownSetting } from './config-values.ts';

const misplaced = {
  'bootstrap.servers': 'Use `brokers`.',
  bootstrapServers: 'Use `brokers`.',
  servers: 'Use `brokers`.',
  acks: 'Did you mean config: { acks: ... }?',
  'client.id': "Did you mean config: { 'client.id': ... }?",
  clientId: "Did you mean config: { 'client.id': ... }?",
  compression: "Did you mean config: { 'compression.type': ... }?",
  'group.id': 'Did you mean groupId?',
  linger: "Did you mean config: { 'linger.ms': ... }?",
  'linger.ms': "Did you mean config: { 'linger.ms': ... }?",
  lingerMs: "Did you mean config: { 'linger.ms': ... }?",
  sasl: "Did you mean config: { 'sasl.username': ..., 'sasl.password': ... }?",
  ssl: "Did you mean config: { 'security.protocol': 'SSL' }?",
} as const;

/** Names that are not client options. */
export type MisplacedSettings = {
  readonly [Name in keyof typeof misplaced]?: UnknownSetting<(typeof misplaced)[Name]>;
};

/**
 * Throws INVALID_CONFIG if a setting was passed next to `config`. This run-time check is for callers without
 * type checking.
 */
export function rejectMisplacedSettings(options: object): void {
  const names = Object.keys(misplaced) as (keyof typeof misplaced)[];
  const found = names.filter((name) => (options as Readonly<Record<string, unknown>>)[name] !== undefined);
  if (found.length === 0) return;
  const text = found.map((name) => `${name}: unknown client option. ${misplaced[name]}`).join('\n');
  throw new TidemarkError('INVALID_CONFIG', text);
}
