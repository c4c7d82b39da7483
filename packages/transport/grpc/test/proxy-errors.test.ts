import { once } from 'node:events';
import { createServer, type OutgoingHttpHeaders } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { TidemarkError } from '@tidemark/core';
import {
  Channel,
  defaultGrpcLimits,
  errorFromStatus,
  errorStatus,
  GrpcListener,
  healthService,
} from '@tidemark/grpc';

async function callError(port: number): Promise<unknown> {
  const channel = new Channel(`127.0.0.1:${port}`);
  const error = await channel.unary(healthService.Check, { service: '' }).catch((thrown: unknown) => thrown);
  channel.close();
  return error;
}

describe('the error of a call', () => {
  const responses: OutgoingHttpHeaders[] = [
    ...[404, 408, 413, 500, 502, 503].map((code) => ({ ':status': code })),
    ...[2, 12].map((code) => ({ 'content-type': 'application/grpc', 'grpc-status': code })),
  ];
  for (const headers of responses) {
    it(`is retriable if a proxy responds with ${JSON.stringify(headers)}`, async () => {
      for (const page of ':status' in headers ? ['', '<html>The page of the proxy</html>'] : ['']) {
        const proxy = createServer().on('stream', (stream) => {
          stream.on('error', () => undefined).respond(headers, { endStream: page === '' });
          if (page !== '') stream.end(page);
        });
        await once(proxy.listen(0, '127.0.0.1'), 'listening');
        const error = await callError((proxy.address() as AddressInfo).port);
        proxy.close();
        expect(error, String(error)).to.include({ error: 'NETWORK_EXCEPTION' });
      }
    });
  }

  it('is final if a node lacks the method or names a final error', async () => {
    const listener = new GrpcListener(defaultGrpcLimits);
    const port = await listener.listen('127.0.0.1', 0);
    listener.serve([]);
    const error = await callError(port);
    await listener.close(0);
    expect(error).to.include({ error: 'INVALID_REQUEST' });
    expect(
      errorFromStatus(errorStatus(new TidemarkError('UNKNOWN_SERVER_ERROR')), 'node').retriable,
    ).to.equal(false);
  });
});
