// The part of a schema registry that the console uses, with a login, two schemas that have references, and a
// payload for each.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export const framed = (schemaId: number, hex: string): Buffer =>
  Buffer.from(`00${schemaId.toString(16).padStart(8, '0')}${hex.replaceAll(' ', '')}`, 'hex');

export const avroRecord = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

export const AVRO_PAYOUT = {
  bytes: framed(42, 'feffffffffffffffff01 0401c2 06455552'),
  json: '{"id":9223372036854775807,"total":{"amount":4.50,"currency":"EUR"}}',
};
export const PROTOBUF_PAYOUT = {
  bytes: framed(43, '00 08ffffffffffffffffff01 120d 0a06 0a0201c21802 1203455552'),
  json: '{"payout_id":18446744073709551615,"total":{"amount":4.50,"currency":"EUR"}}',
};

const PROTO = 'syntax = "proto3"; package shop;';
const MONEY = avroRecord('shop.Money', {
  amount: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
  currency: 'string',
});

export class FakeRegistry {
  /** By path. Null is never sent. */
  readonly responses: Record<string, object | null> = {
    '/schemas/ids/42': {
      schema: JSON.stringify(avroRecord('shop.Payout', { id: 'long', total: 'Money' })),
      references: [{ subject: 'money', version: 1 }],
    },
    '/subjects/money/versions/1': { schema: JSON.stringify(MONEY) },
    '/schemas/ids/43': {
      schemaType: 'PROTOBUF',
      schema: `${PROTO} import "shop/money.proto"; message Payout { uint64 payout_id = 1; Money total = 2; }`,
      references: [{ subject: 'shop/money.proto', version: 2 }],
    },
    '/subjects/shop%2Fmoney.proto/versions/2': {
      schemaType: 'PROTOBUF',
      schema: `${PROTO} import "confluent/type/decimal.proto"; message Money { confluent.type.Decimal amount = 1; string currency = 2; }`,
    },
  };
  requestCount = 0;
  readonly #server = createServer(({ url, headers }, response) => {
    this.requestCount += 1;
    const body = this.responses[url!];
    if (headers.authorization !== `Basic ${btoa('console:secret')}`) response.writeHead(401).end();
    else if (body !== null) response.writeHead(body ? 200 : 404).end(JSON.stringify(body));
  });

  /** Returns the settings for a broker. */
  async start() {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return {
      'console.schema.registry.url': `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`,
      'console.schema.registry.username': 'console',
      'console.schema.registry.password': 'secret',
    };
  }

  close(): Promise<unknown> {
    return new Promise((resolve) => this.#server.close(resolve).closeAllConnections());
  }
}
