import { expect } from 'chai';
import { HTTP_ENABLED, HttpClient } from '../../../../../test/integration/http/http-client.ts';
import { itRepeatedly } from '../../../../../test/repeated.ts';
import { TestBroker } from '../harness.ts';
import type { Received } from './case-sender.ts';
import { fuzzHttp } from './http-fuzzer.ts';
import { MARKER, RandomHttp } from './random-http.ts';

// FUZZ_SEED selects other requests, and `make suite NAME=fuzz` sends many more.
const SEED = Number(process.env['FUZZ_SEED'] ?? 1);

describe('a broker that receives random HTTP requests', () => {
  itRepeatedly(
    'explains each error, stores what its statuses say, and frees all memory',
    2_000,
    async (count) => {
      expect(await fuzzHttp(SEED, count)).to.include.keys('200', '400', '404');
    },
  );

  it('rejects more headers than it keeps, so that it cannot overlook the last one', async () => {
    const broker = await TestBroker.start(HTTP_ENABLED);
    const client = new HttpClient(`127.0.0.1:${broker.port}`);
    const statusAfter = async (length: number): Promise<number> => {
      const headers = Object.fromEntries(Array.from({ length }, (_, at) => [`h${at}`, 'v']));
      return (await client.request('/', { headers: { ...headers, origin: 'http://other.example' } })).status;
    };
    try {
      expect([await statusAfter(97), await statusAfter(98), await statusAfter(1_500)]).to.deep.equal([
        403, 431, 431,
      ]);
    } finally {
      client.close();
      await broker.stop();
    }
  });

  describe('fails the test @extended', () => {
    const faultWith = (plant: (received: Received) => Partial<Received> | false): Promise<unknown> =>
      fuzzHttp(1, 100, (received) => ({ ...received, ...plant(received) })).catch(String);

    it('if it refuses a write that it has stored', async () => {
      const refusal = { status: 429, text: '{"name":"A","message":"b","next":"c"}' };
      expect(await faultWith(({ text }) => text.startsWith('{"partition"') && refusal)).to.match(
        /1 records were stored/,
      );
    });

    it('if it responds with status 500', async () => {
      expect(await faultWith(({ status }) => status === 400 && { status: 500 })).to.match(
        /the status is 500/,
      );
    });

    it('if an error does not name the next step', async () => {
      expect(await faultWith(({ text }) => ({ text: text.replace('"next"', '"other"') }))).to.match(
        /lacks its next/,
      );
    });
  });
});

describe('the damage to a random HTTP request', () => {
  it('neither repeats the marker of a write, nor turns it into that of another one', () => {
    const random = new RandomHttp(1);
    const markers = Array.from({ length: 200 }, () => random.next()).flatMap(({ marker }) => marker ?? []);
    expect(markers).to.have.length.above(10);
    for (const marker of markers) {
      expect(marker.match(MARKER)).to.deep.equal([marker]);
      const found = Array.from({ length: 100 }, () =>
        random.damaged(Buffer.from(marker)).toString('latin1').match(MARKER)?.join(),
      );
      expect(found.filter((text) => text !== undefined && text !== marker)).to.deep.equal([]);
    }
  });
});
