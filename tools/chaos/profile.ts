// Settings for a cluster under test and its clients: the defaults, or the fast profile of
// docs/operations/failover.md.
import { option } from '@tidemark/harness';

type Settings = Readonly<Record<string, string>>;

const profiles = {
  default: { settings: {}, clientConfig: {} },
  /** Short detection timeouts. docs/operations/failover.md describes the cost of each. */
  fast: {
    settings: {
      'broker.heartbeat.interval.ms': '150',
      'broker.session.timeout.ms': '800',
      'broker.unreachable.timeout.ms': '400',
      'controller.quorum.election.timeout.ms': '200',
      'controller.quorum.fetch.timeout.ms': '400',
    },
    clientConfig: { 'retry.backoff.ms': '20', 'reconnect.backoff.ms': '20' },
  },
} satisfies Readonly<Record<string, { settings: Settings; clientConfig: Settings }>>;

type ProfileName = keyof typeof profiles;

export const profileOption = option
  .choice(['default', 'fast'], 'timeouts that detect failures')
  .default('default');

export interface Profile {
  readonly name: ProfileName;
  readonly settings: Settings;
  readonly clientConfig: Settings;
  /** Time without heartbeats after which a broker is fenced, in milliseconds. */
  readonly sessionMs: number;
}

export function profileOf(name: string): Profile {
  if (name !== 'default' && name !== 'fast') throw new Error(`unknown profile ${name}: default, fast`);
  const { settings, clientConfig }: { settings: Settings; clientConfig: Settings } = profiles[name];
  return { name, settings, clientConfig, sessionMs: Number(settings['broker.session.timeout.ms'] ?? 9_000) };
}
