// Decides which advertised addresses the nodes probe, and which results prove a problem.
//
// Nodes may be unable to reach addresses that work for clients: a port that Docker publishes on the loopback
// interface, or one behind a firewall or a proxy. So a failed probe counts only if the same listener of
// another broker passes, or if there is other evidence. No client is sent to HTTP and CONSOLE listeners.

import { hostAndPort, isLoopbackHost, listenerKind } from '@tidemark/config';
import type { Endpoint, MetadataImage } from '@tidemark/controller';
import { groupBy, hostLookup } from '@tidemark/core';
import { listed, type HealthInputs, type HealthReason } from './health-reason.ts';
import type { ProbeResult } from './node-report.ts';

const PROBERS = 2;
const CHECKED_KINDS = ['CLIENT', 'KAFKA', 'PEER'];
/**
 * Probe outcomes in order of precedence. If several nodes probe an address and disagree, the outcome that is
 * listed first wins.
 */
const OUTCOMES: readonly ProbeResult['outcome'][] = [
  'ok',
  'wrong-identity',
  'untrusted',
  'refused',
  'failed',
];

interface Advertised extends Endpoint {
  readonly brokerId: number;
  readonly address: string;
  readonly probe: ProbeResult | undefined;
}

export interface AddressFindings {
  readonly reasons: readonly HealthReason[];
  /** The brokers with a problem on a CLIENT listener. */
  readonly faultyBrokerIds: readonly number[];
  /** The listeners that could not be checked. */
  readonly notes: readonly string[];
}

const checkedEndpoints = (image: MetadataImage, brokerId: number): readonly Endpoint[] =>
  image.broker(brokerId)?.endpoints.filter(({ name }) => CHECKED_KINDS.includes(listenerKind(name))) ?? [];

const peerHost = (image: MetadataImage, brokerId: number): string =>
  image.broker(brokerId)?.endpoints.find(({ name }) => name === 'PEER')?.host ?? '';

/**
 * Returns true if the brokers reach each other over loopback addresses. Only then does an advertised loopback
 * address refer to the same machine for all brokers.
 */
function isOnOneMachine(image: MetadataImage): boolean {
  const ids = image.brokers().map(({ id }) => id);
  // A cluster with a single host does not qualify, because its brokers may run in a container whose ports are
  // published under other numbers.
  const hostCount = new Set(ids.map(hostLookup(image.brokers()))).size;
  return hostCount > 1 && ids.every((id) => isLoopbackHost(peerHost(image, id)));
}

export function probedEndpoints(image: MetadataImage, brokerId: number): readonly Endpoint[] {
  return checkedEndpoints(image, brokerId).filter(
    ({ host }) => !isLoopbackHost(host) || isOnOneMachine(image),
  );
}

/**
 * Returns the brokers that probe the addresses of `brokerId`: the running brokers on other hosts that follow
 * it in ID order, wrapping around. If there are none, the broker probes itself.
 */
export function proberIds(
  image: MetadataImage,
  brokerId: number,
  running: readonly number[],
): readonly number[] {
  const host = hostLookup(image.brokers());
  const others = running.filter((id) => image.broker(id) !== undefined && host(id) !== host(brokerId));
  if (others.length === 0) return [brokerId];
  return [...others.filter((id) => id > brokerId), ...others.filter((id) => id < brokerId)].slice(0, PROBERS);
}

export function addressFindings(inputs: HealthInputs): AddressFindings {
  const all = advertisedAddresses(inputs);
  const byListener = groupBy(all, ({ name }) => name);
  const faulty = all.flatMap((each) => {
    const siblings = byListener.get(each.name)!;
    const cause =
      misdirection(each, inputs) ?? conflict(each, all, inputs) ?? failure(each, siblings, inputs);
    return cause === undefined ? [] : [{ ...each, cause }];
  });
  const reasons = [...groupBy(faulty, ({ brokerId }) => brokerId)].map(([brokerId, found]): HealthReason => ({
    // A bad PEER address is only a warning, because the other nodes still reach this broker over open
    // connections or at its address in controller.quorum.voters.
    severity: found.every(({ name }) => name === 'PEER') ? 'warning' : 'critical',
    what: 'unusable-addresses',
    detail: `broker ${brokerId} advertises ${found.map(({ name, address, cause }) => `${name}://${address}, ${cause}`).join('; and ')}`,
    remedy: `correct advertised.listeners of broker ${brokerId}; if the address is right, check its DNS entry, firewall, published port and certificate`,
    command: 'tidemark cluster info -o wide',
  }));
  const notes = [...byListener]
    .filter(([name]) => name !== 'PEER' && !faulty.some((each) => each.name === name))
    .filter(([, siblings]) =>
      siblings.every(({ probe }) => probe?.outcome === 'failed' || probe?.outcome === 'refused'),
    )
    .map(
      ([name, [{ address, probe }]]) =>
        `the brokers cannot reach the advertised addresses of ${name} (${address}: ${probe!.cause}), so check them from the network of their clients`,
    );
  return {
    reasons: [...reasons, ...missingListenerReasons(all)],
    faultyBrokerIds: faulty
      .filter(({ name }) => listenerKind(name) === 'CLIENT')
      .map(({ brokerId }) => brokerId),
    notes,
  };
}

/**
 * Returns the advertised addresses with their probe results. Stopped brokers are skipped, because their
 * addresses may have been reassigned. Probes from a node that cannot ping the broker are ignored.
 */
function advertisedAddresses({ image, reports = [] }: HealthInputs): readonly Advertised[] {
  const probes = reports
    .flatMap((report) => report.probes.filter(({ nodeId }) => !report.unreached.includes(nodeId)))
    .sort((one, other) => OUTCOMES.indexOf(one.result.outcome) - OUTCOMES.indexOf(other.result.outcome));
  return image
    .brokers()
    .filter(({ id }) => image.isActive(id) && reports.some(({ nodeId }) => nodeId === id))
    .flatMap(({ id }) =>
      checkedEndpoints(image, id).map((endpoint) => ({
        ...endpoint,
        brokerId: id,
        address: hostAndPort(endpoint.host, endpoint.port),
        probe: probes.find(({ nodeId, listener }) => nodeId === id && listener === endpoint.name)?.result,
      })),
    );
}

/** Returns the listeners that are bound to the address at which the probe has arrived. */
function receivers({ probe }: Advertised, { reports = [] }: HealthInputs) {
  return reports.flatMap(({ nodeId, listeners }) =>
    listeners
      .filter(({ boundAddresses }) => boundAddresses.includes(probe?.remoteAddress ?? ''))
      .map(({ name }) => ({ nodeId, name })),
  );
}

function isConfirmed(advertised: Advertised, inputs: HealthInputs): boolean {
  if (advertised.name === 'PEER') return advertised.probe?.outcome === 'ok';
  return receivers(advertised, inputs).some(
    ({ nodeId, name }) => nodeId === advertised.brokerId && name === advertised.name,
  );
}

function misdirection(advertised: Advertised, inputs: HealthInputs): string | undefined {
  const [receiver] = receivers(advertised, inputs);
  if (receiver === undefined || isConfirmed(advertised, inputs)) return undefined;
  return `which is the ${receiver.name} listener of node ${receiver.nodeId}`;
}

/**
 * Returns a problem that is evident from the addresses alone: a loopback address that other machines cannot
 * reach, or an address that two brokers advertise.
 */
function conflict(
  advertised: Advertised,
  all: readonly Advertised[],
  inputs: HealthInputs,
): string | undefined {
  if (isConfirmed(advertised, inputs)) return undefined;
  const { name, host, address, brokerId } = advertised;
  const siblings = all.filter((each) => each.name === name);
  if (
    isLoopbackHost(host) &&
    !isOnOneMachine(inputs.image) &&
    siblings.some((each) => !isLoopbackHost(each.host))
  )
    return 'which other machines cannot reach';
  // Clients with generated stubs can use any broker, so all brokers may advertise one load balancer.
  const isLoadBalancer =
    listenerKind(name) === 'CLIENT' && siblings.every((each) => each.address === address);
  const twin = all.find((each) => each.address === address && each.brokerId !== brokerId);
  return twin === undefined || isLoadBalancer ? undefined : `which broker ${twin.brokerId} advertises too`;
}

function failure(
  { brokerId, host, name, probe }: Advertised,
  siblings: readonly Advertised[],
  { image }: HealthInputs,
): string | undefined {
  if (probe === undefined || probe.outcome === 'ok') return undefined;
  // An untrusted certificate still shows that an address is reachable, because brokers need not trust the
  // certificate authority that their clients trust.
  const isBetter = ({ probe: other }: Advertised): boolean =>
    other?.outcome === 'ok' || (other?.outcome === 'untrusted' && probe.outcome !== 'untrusted');
  const isClosedPort =
    probe.outcome === 'refused' &&
    name !== 'PEER' &&
    siblings.length > 1 &&
    host === peerHost(image, brokerId);
  const isProven = probe.outcome === 'wrong-identity' || isClosedPort || siblings.some(isBetter);
  return isProven ? `where connections fail: ${probe.cause}` : undefined;
}

function missingListenerReasons(all: readonly Advertised[]): HealthReason[] {
  const brokerIds = [...new Set(all.map(({ brokerId }) => brokerId))];
  return [...groupBy(all, ({ name }) => name)].flatMap(([name, siblings]) => {
    const lacking = brokerIds.filter((id) => !siblings.some(({ brokerId }) => brokerId === id));
    if (lacking.length === 0) return [];
    return {
      severity: 'warning',
      what: 'missing-listeners',
      detail: `the listener ${name} is missing on ${listed('broker', lacking)}, so its clients may not reach all partitions`,
      remedy: `add ${name} to listeners and advertised.listeners on all brokers`,
      command: 'tidemark cluster info -o wide',
    };
  });
}
