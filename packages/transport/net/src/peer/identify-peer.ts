// Queries the PEER listener at an address for the ID of its node. Every version responds to a handshake
// before it checks the recipient.

import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import type { NodeId, Timer, PeerEndpoint } from '@tidemark/core';
import { ANY_NODE, encodeHandshake, HandshakeReader, PROTOCOL_VERSION } from './handshake.ts';
import type { TcpNetworkOptions } from './tcp-network.ts';

/** Time limit for the query in ms, not counting the DNS lookup. */
const TIMEOUT_MS = 10_000;

/** Resolves with the ID, or with the reason why it is unknown. Never rejects. */
export async function identifyPeer(
  { self, clock, secure }: Pick<TcpNetworkOptions, 'self' | 'clock' | 'secure'>,
  { host, port }: PeerEndpoint,
): Promise<NodeId | string> {
  const plain = connect({ host, port });
  let deadline: Timer | undefined;
  const startDeadline = (): void => {
    deadline = clock.setTimer(TIMEOUT_MS, () =>
      plain.destroy(new Error(`no response within ${TIMEOUT_MS} ms`)),
    );
  };
  if (isIP(host) === 0) plain.once('lookup', startDeadline);
  else startDeadline();
  // This listener only prevents an unhandled 'error' event. The operations awaited below report the errors.
  plain.on('error', () => undefined);
  try {
    await once(plain, 'connect');
    const socket: Socket = (await secure?.(plain, host)) ?? plain;
    socket.write(encodeHandshake({ version: PROTOCOL_VERSION, from: self, to: ANY_NODE }));
    const reader = new HandshakeReader();
    for await (const chunk of socket) {
      reader.add(chunk as Buffer);
      const result = reader.stranger ?? reader.hello?.from;
      if (result !== undefined) return result;
    }
    return 'it closed the connection; check that this is a PEER listener with the same security protocol';
  } catch (cause) {
    // The error for a name with several addresses has only a code.
    return (cause as Error).message || String((cause as NodeJS.ErrnoException).code);
  } finally {
    deadline?.cancel();
    plain.destroy();
  }
}
