// Finds the client listeners at which a broker would cut off clients that other brokers serve. Only what the
// registrations show counts here. The health check also probes the addresses.

import { isLoopbackHost } from '@tidemark/config';
import type { Endpoint } from '../field-codecs.ts';
import type { BrokerImage } from '../image/metadata-image.ts';
import { isClientListener } from './broker-settings.ts';

type Listening = Pick<BrokerImage, 'endpoints' | 'fenced' | 'id'>;

export interface UnusableListener {
  readonly name: string;
  /** Names the setting and the fault. */
  readonly text: string;
}

export const endpointNamed = (endpoints: readonly Endpoint[], name: string): Endpoint | undefined =>
  endpoints.find((each) => each.name === name);

export const isSameAddress = (one: Endpoint | undefined, other: Endpoint | undefined): boolean =>
  one?.host === other?.host && one?.port === other?.port;

/** Only listeners that all `references` have are needed. `verdict` is the stored cause, or empty. */
export function unusableListeners(
  broker: Listening,
  references: readonly Listening[],
  verdict: string,
): UnusableListener[] {
  const names = references[0]?.endpoints.map(({ name }) => name).filter(isClientListener) ?? [];
  return names.flatMap((name) => {
    const others = references.flatMap(({ endpoints }) => endpointNamed(endpoints, name) ?? []);
    if (others.length < references.length) return [];
    const own = endpointNamed(broker.endpoints, name);
    if (own === undefined) return { name, text: `the listener ${name}, which it lacks` };
    // All brokers may advertise one load balancer.
    if (others.every((other) => isSameAddress(own, other))) return [];
    // A broker may take over the address of a stopped one, but a restart of its twin does not excuse it.
    const twinText = (id: number): string => `advertised.listeners (${name} has the address of broker ${id})`;
    const twin = references.find(
      ({ id, fenced }, at) => isSameAddress(own, others[at]) && (!fenced || verdict.includes(twinText(id))),
    );
    if (twin !== undefined) return { name, text: twinText(twin.id) };
    // If the other nodes reach the broker at a loopback address, they all run on one machine.
    const isLocal = isLoopbackHost(endpointNamed(broker.endpoints, 'PEER')?.host ?? '');
    return !isLocal && isLoopbackHost(own.host) && !others.some(({ host }) => isLoopbackHost(host))
      ? { name, text: `advertised.listeners (${name} has a loopback address)` }
      : [];
  });
}
