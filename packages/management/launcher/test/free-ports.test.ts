import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { expect } from 'chai';
import { needs } from '../../../../test/requirements.ts';
import { freePorts, isFreePort, rangeOutside } from '../src/free-ports.ts';

describe('freePorts', () => {
  let reservation: AbortController;
  beforeEach(() => (reservation = new AbortController()));
  afterEach(() => reservation.abort());

  it('never returns a port twice, although no server has bound it yet @extended', async () => {
    const ports: number[] = [];
    for (let call = 0; call < 400; call++)
      ports.push(...(await freePorts(1, AbortSignal.any([reservation.signal]))));
    expect(new Set(ports).size).to.equal(400);
    expect(await isFreePort(ports[0]!)).to.equal(true);
  });

  it('keeps the reservation in the system, where other processes see it', async () => {
    const [port] = await freePorts(1, reservation.signal);
    const socket = createSocket('udp4').bind(port, '127.0.0.1');
    const outcome = await once(socket, 'listening').catch(String);
    socket.close();
    expect(outcome).to.include('EADDRINUSE');
  });

  it('avoids the ephemeral range of this machine @extended', async function () {
    const file = '/proc/sys/net/ipv4/ip_local_port_range';
    const [first = 0, last = 0] = existsSync(file) ? readFileSync(file, 'utf8').split(/\s+/).map(Number) : [];
    needs(this, 'ephemeral-ports', first >= 12_000);
    for (const port of await freePorts(5, reservation.signal)) expect(port).not.to.be.within(first, last);
  });

  it('moves away from a widened ephemeral range', () => {
    expect(rangeOutside([32_768, 60_999])).to.deep.equal([20_000, 29_999]);
    expect(rangeOutside([15_000, 65_000])).to.deep.equal([10_081, 14_999]);
    expect(rangeOutside([1_024, 60_999])).to.deep.equal([61_000, 65_535]);
    expect(rangeOutside([1_024, 65_535])).to.deep.equal([20_000, 29_999]);
  });
});
