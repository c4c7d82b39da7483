import { expect } from 'chai';
import { adminService, logService, recordService } from '@tidemark/grpc';
import { TestBroker } from '../../../packages/server/broker/test/harness.ts';
import { MAX_READ_PARTITIONS } from '../../../packages/server/http/src/routes/records.ts';
import { nextEvent, recordsOf, useHttpBroker } from './http-broker.ts';
import { HTTP_VERSIONS, HttpClient, type Json } from './http-client.ts';

describe('records over HTTP', () => {
  const scene = useHttpBroker();
  let topicCount = 0;

  async function createTopic(partitionCount = 1, configs: Record<string, string> = {}) {
    const topic = `topic-${topicCount++}`;
    await scene.broker.createTopic(topic, partitionCount, configs);
    const path = `/v1/topics/${topic}/records`;
    const read = async (query = ''): Promise<Json[]> => recordsOf(await scene.http.allEvents(path + query));
    const values = async (query = '') => (await read(query)).map(({ value }) => value);
    return { topic, path, read, values };
  }

  it('are stored byte for byte, and read as text or as Base64', async () => {
    const { path, read } = await createTopic();
    const text = '\ufeff{"n":9007199254740993,\r\n"s":"é\u2028"}';
    const receipt = await scene.http.post(`${path}?key=a+b%2Fü`.replace('ü', '%C3%BC'), text);
    expect([receipt.status, receipt.json]).to.deep.equal([
      200,
      { partition: 0, offset: 0, duplicate: false },
    ]);
    await scene.http.post(path, Buffer.from([0xff, 0x41]));
    await scene.http.post(path, '\0\0');
    await scene.http.post(path, '');
    await scene.http.post(`${path}?key=gone&tombstone=true`, '');
    expect(
      (await read()).map((record) =>
        Object.fromEntries(Object.entries(record).filter(([name]) => /^(key|value)/.test(name))),
      ),
    ).to.deep.equal([
      { key: 'a b/ü', value: text },
      { key: null, valueBase64: '/0E=' },
      { key: null, valueBase64: 'AAA=' },
      { key: null, value: '' },
      { key: 'gone', value: null },
    ]);
  });

  it('stay on one line for a reader that also splits at the line breaks of Unicode', async () => {
    const { path, values } = await createTopic();
    const text = 'a\u0085b\\\u2028c\u2029d';
    await scene.http.post(path, text);
    expect((await scene.http.request(path)).text).not.to.match(/[\u0085\u2028\u2029]/);
    expect(await values()).to.deep.equal([text]);
  });

  it('go to the same partition for a key as those of the libraries, which read them', async () => {
    const { topic, path } = await createTopic(7);
    const sent = await scene.tidemark.topic(topic).send(1, { key: 'ann' });
    expect((await scene.http.post(`${path}?key=ann`, '2')).json.partition).to.equal(sent.partition);
    const data: unknown[] = [];
    for await (const event of scene.tidemark.topic(topic).read()) data.push(event.data);
    expect(data).to.deep.equal([1, 2]);
  });

  it('get their partition, timestamp and headers from the URL and the request', async () => {
    const { path, read } = await createTopic(2);
    const timestampMs = Math.floor(Date.now() / 1000) * 1000;
    const iso = new Date(timestampMs + 3_600_000).toISOString().replace('.000Z', '+01:00');
    const query = `partition=1&timestamp=${iso}&header=a:b:c&header=a:&copy_header=X-Signature&copy_header=x-absent`;
    await scene.http.post(`${path}?${query}`, 'v', { 'x-signature': 's' });
    const headers = [
      { key: 'a', value: 'b:c' },
      { key: 'a', value: '' },
      { key: 'x-signature', value: 's' },
    ];
    expect(await read()).to.deep.equal([
      { partition: 1, offset: 0, timestampMs, key: null, value: 'v', headers },
    ]);
  });

  it('are stored once for each Idempotency-Key, also if keys differ only outside ASCII', async () => {
    const { path, values } = await createTopic();
    const write = async (value: string, id: string) =>
      (
        await scene.http.post(path, Buffer.from(value), {
          'idempotency-key': Buffer.from(id).toString('latin1'),
        })
      ).json.duplicate;
    expect([await write('a', 'ä'), await write('a', 'ä'), await write('b', 'ö')]).to.deep.equal([
      false,
      true,
      false,
    ]);
    expect(await values()).to.deep.equal(['a', 'b']);
  });

  it('are not stored after a mistake, whose error names it', async () => {
    const { path, values } = await createTopic(1, { 'max.message.bytes': '1024' });
    const mistakes: [query: string, message: string, status?: number][] = [
      ['kye=ann', 'did you mean key?'],
      ['__proto__=1', 'is unknown'],
      ['key=a&key=b', 'given twice'],
      ['key=', 'at least one character'],
      ['key=%E0%A4', 'percent-encoded'],
      ['acks=2', 'one of'],
      ['partition=-1', 'whole number'],
      ['partition=1', 'no partition 1', 404],
      ['delay=5', 'such as 30s'],
      ['delay=5s&at=2027-01-01T00:00Z', 'exclude each other'],
      ['at=2027-02-30T00:00Z', 'a time such as'],
      ['at=2027-01-01T00:00', 'a time such as'],
      ['header=plain', 'name:value'],
      ['copy_header=Authorization', 'other than authorization'],
      ['tombstone=true', 'add the parameter key'],
      ['tombstone=true&key=a', 'a tombstone has no value', 413],
    ];
    for (const [query, message, expected = 400] of mistakes) {
      const { status, json } = await scene.http.post(`${path}?${query}`, 'v');
      expect([status, json.message], query).to.satisfy(
        ([a, b]: [number, string]) => a === expected && b.includes(message),
      );
    }
    expect((await scene.http.post(path, 'v', { 'idempotency-key': '' })).status).to.equal(400);
    expect((await scene.http.post(path, 'x'.repeat(2_000))).json.name).to.equal('MESSAGE_TOO_LARGE');
    expect((await scene.http.post('/v1/topics/absent/records', 'v')).status).to.equal(404);
    expect((await scene.http.request(path, { method: 'PUT', body: 'v' })).headers.allow).to.equal(
      'POST, GET',
    );
    expect(await values()).to.deep.equal([]);
  });

  it('need a key in a compacted topic', async () => {
    const { path } = await createTopic(1, { 'cleanup.policy': 'compact' });
    const { status, json } = await scene.http.post(path, 'v');
    expect([status, json.name]).to.deep.equal([400, 'INVALID_RECORD']);
  });

  it('are read from an offset or a time, from one partition, and up to a limit', async () => {
    const { path, values } = await createTopic(2);
    const nowMs = Date.now();
    for (const at of [0, 1, 2, 3])
      await scene.http.post(`${path}?partition=${at % 2}&timestamp=${nowMs + at}`, `${at}`);
    expect(await values('?partition=1')).to.deep.equal(['1', '3']);
    expect(await values('?partition=0&offset=1')).to.deep.equal(['2']);
    expect(await values(`?start=${nowMs + 2}`)).to.have.members(['2', '3']);
    expect(await values('?partition=0&limit=1&follow=true')).to.deep.equal(['0']);
    expect((await scene.http.request(`${path}?offset=1`)).status).to.equal(400);
  });

  it('are read once by a client that resumes after any event, and status 204 ends it', async () => {
    const { path } = await createTopic(3);
    for (const at of [0, 1, 2]) await scene.http.post(`${path}?partition=${at}`, `${at}`);
    const events = await scene.http.allEvents(path);
    await scene.http.post(path, 'after the read began');
    for (const [at, { id }] of events.slice(0, -1).entries()) {
      const rest = await scene.http.allEvents(`${path}?start=earliest`, id);
      const all = recordsOf([...events.slice(0, at + 1), ...rest]).map(({ value }) => value);
      expect(all).to.have.members(['0', '1', '2']);
    }
    expect(events.at(-1)!.name).to.equal('end');
    expect((await scene.http.request(`${path}?resume_token=${events.at(-1)!.id}`)).status).to.equal(204);
  });

  for (const version of HTTP_VERSIONS) {
    it(`are followed from the end over ${version}, without missing one during a reconnect`, async () => {
      const { path } = await createTopic();
      const http = new HttpClient(scene.address, { version });
      await http.post(path, 'old');
      const url = `${path}?start=latest&follow=true`;
      const first = http.events(url);
      const { id } = await nextEvent(first, 'started');
      await first.return();
      await http.post(path, 'meanwhile');
      const second = http.events(url, id);
      expect(recordsOf([await nextEvent(second, 'message')])[0]!.value).to.equal('meanwhile');
      await http.post(path, 'live');
      expect(recordsOf([await nextEvent(second, 'message')])[0]!.value).to.equal('live');
      await second.return();
      http.close();
    });
  }

  it('report a gap after a deletion, and never continue in a recreated topic', async () => {
    const { topic, path } = await createTopic();
    const url = `${path}?follow=true`;
    const first = scene.http.events(url);
    const { id } = await nextEvent(first, 'started');
    await first.return();
    for (const value of ['a', 'b']) await scene.http.post(path, value);
    await scene.broker.call(logService.DeleteRecords, {
      partitions: [{ topic, partition: 0, beforeOffset: 1 }],
    });
    const second = scene.http.events(url, id);
    const gap = await nextEvent(second, 'gap');
    expect(gap.data).to.deep.equal({ partition: 0, fromOffset: 0, toOffset: 1, reason: 'deleted' });
    await scene.admin.topics.delete(topic);
    expect((await nextEvent(second, 'error')).data.code).to.equal('not_found');
    await scene.broker.createTopic(topic);
    expect((await scene.http.request(url, { headers: { 'last-event-id': id! } })).status).to.equal(404);
  });

  it('include those of a committed transaction, but not of a refused one', async () => {
    const { topic, values } = await createTopic();
    const compacted = await createTopic(1, { 'cleanup.policy': 'compact' });
    const commit = (number: number, ...topics: string[]) =>
      scene.http.call('RecordService/CommitTransaction', {
        writes: topics.map((name) => ({ topic: name, records: [{ value: btoa(`${number}`) }] })),
        sequence: { transactionalId: 'writer', number },
      });
    expect((await commit(1, topic, compacted.topic)).status).to.equal(400);
    expect((await commit(2, topic)).status).to.equal(200);
    expect((await commit(2, topic)).json.duplicate).to.equal(true);
    expect(await values('?follow=true&limit=1')).to.deep.equal(['2']);
  });

  it('arrive without content above max_message_bytes, and cannot be taken for tombstones', async () => {
    const { path, read } = await createTopic();
    await scene.http.post(`${path}?key=k`, 'x'.repeat(100_000));
    const events = await scene.http.allEvents(`${path}?max_message_bytes=65536`);
    expect(events.find(({ name }) => name === 'warning')!.data.name).to.equal('MESSAGE_TOO_LARGE');
    expect(recordsOf(events)[0]).to.have.keys('partition', 'offset', 'timestampMs', 'omittedBytes');
    expect((await read())[0]!.value).to.have.length(100_000);
  });

  it('are read from as many partitions as an ID can hold @extended', async () => {
    const { path, values } = await createTopic(MAX_READ_PARTITIONS + 1);
    await scene.http.post(`${path}?partition=7`, 'v');
    const { status, json } = await scene.http.request(`${path}?follow=true`);
    expect([status, json.message.includes('parameter partition')]).to.deep.equal([400, true]);
    const most = Array.from({ length: MAX_READ_PARTITIONS }, (_, at) => `partition=${at}`).join('&');
    expect(await values(`?${most}&follow=true&limit=1`)).to.deep.equal(['v']);
  });

  describe("in Connect's calls", () => {
    it('each get a receipt', async () => {
      const { topic, values } = await createTopic(1, { 'max.message.bytes': '1024' });
      const records = [{ value: btoa('a') }, { value: btoa('x'.repeat(2_000)) }];
      const { status, json } = await scene.http.call('RecordService/ProduceRecords', { topic, records });
      expect([status, json.receipts[0]]).to.deep.equal([
        200,
        { partition: 0, offset: '0', duplicate: false },
      ]);
      expect(json.receipts[1]!.error.name).to.equal('MESSAGE_TOO_LARGE');
      expect(await values()).to.deep.equal(['a']);
    });

    it('can be sent as Protobuf', async () => {
      const { topic } = await createTopic();
      const { path, requestSerialize, responseDeserialize } = recordService.ProduceRecords;
      const body = requestSerialize({ topic, records: Array(5_000).fill({ value: Buffer.from('a') }) });
      const { bytes } = await scene.http.post(path, body, { 'content-type': 'application/proto' });
      expect(responseDeserialize(bytes).receipts.map(({ offset }) => offset)).to.deep.equal([
        ...Array(5_000).keys(),
      ]);
    });

    it('are not stored with an unknown field, or with a value that would change', async () => {
      const { topic, values } = await createTopic();
      const bodies = [
        `{"topic":"${topic}","records":[{"valu":"YQ=="}]}`,
        `{"topic":"${topic}","records":[{}],"acks":"ALL"}`,
        `{"topic":"${topic}","records":[{}],"acks":7}`,
        `{"topic":"${topic}","records":[{"value":"{}"}]}`,
        `{"topic":"${topic}","records":[{"id":"\\ud800"}]}`,
        `{"topic":"${topic}","records":[{"timestampMs":9007199254740993}]}`,
        `{"topic":"${topic}","records":[{"delayMs":1,"deliverAtMs":1}]}`,
        `{"topic":"${topic}","records":[{}],"records":[{}]}`,
        '',
      ];
      for (const body of bodies) {
        const { json } = await scene.http.post(recordService.ProduceRecords.path, body, {
          'content-type': 'application/json',
        });
        expect(json.code, body).to.equal('invalid_argument');
      }
      expect(await values()).to.deep.equal([]);
    });

    it('cannot use a stream or an internal call', async () => {
      expect((await scene.http.call('RecordService/ReadRecords', {})).status).to.equal(415);
      const internal = await scene.http.post(adminService.CreateTopics.path, '{}', {
        'content-type': 'application/json',
      });
      expect(internal.status).to.equal(404);
    });
  });

  it('are refused by default, with the name of the setting', async () => {
    const broker = await TestBroker.start();
    await broker.createTopic('orders');
    for (const version of HTTP_VERSIONS) {
      const http = new HttpClient(`127.0.0.1:${broker.port}`, { version });
      const { status, json } = await http.post('/v1/topics/orders/records', 'v');
      http.close();
      expect([status, json.next]).to.deep.equal([
        415,
        'Use a gRPC client, or set client.http.enable=true on the brokers.',
      ]);
    }
    expect((await broker.endOffset({ topic: 'orders' })).offset).to.equal(0);
    await broker.stop();
  });
});
