// Which group protocol a member uses, with short timeouts.

import { type SimPrng } from '../ports/sim-prng.ts';

export type GroupProtocolChoice = 'classic' | 'consumer' | 'both';

/** The settings of one member. With `both`, each member draws its protocol. */
export function groupProtocolConfig(choice: GroupProtocolChoice = 'classic', prng: SimPrng) {
  const isClassic = choice === 'both' ? prng.chance(2) : choice === 'classic';
  // With the consumer protocol, the brokers define the timeouts.
  return isClassic
    ? ({ 'group.protocol': 'classic', 'session.timeout.ms': 2_000, 'heartbeat.interval.ms': 300 } as const)
    : ({ 'group.protocol': 'consumer' } as const);
}
