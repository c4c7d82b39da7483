import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { nextEvent, useHttpBroker } from './http-broker.ts';
import type { Json } from './http-client.ts';

describe('jobs over HTTP', () => {
  const scene = useHttpBroker();
  const add = async (queue: string, query: string, data = '{}', headers = {}): Promise<Json> =>
    (await scene.http.post(`/v1/queues/${queue}/jobs?${query}`, data, headers)).json;

  it('are added, and their result is awaited, with its integers intact', async () => {
    const added = await scene.http.post(
      '/v1/queues/mails/jobs?id=a%2Fb&name=welcome&key=ann&header=h:v',
      '{"to":"ann"}',
    );
    expect([added.status, added.json]).to.deep.equal([200, { id: 'a/b', duplicate: false, replaced: false }]);
    const path = added.headers.location!;
    const early = await scene.http.request(`${path}?wait=10ms`);
    expect([early.status, early.json.state]).to.deep.equal([202, 'waiting']);
    expect((await scene.http.request(path)).status).to.equal(200);
    const waiting = scene.http.request(`${path}?wait=5m`);
    scene.tidemark
      .queue<{ to: string }>('mails')
      .process(({ data }) => ({ to: data.to, n: 9007199254740993n }));
    const { status, json, text } = await waiting;
    expect([status, json.headers]).to.deep.equal([200, [{ key: 'h', value: 'v' }]]);
    expect(json).to.include({ id: 'a/b', state: 'completed', name: 'welcome', attempts: 1 });
    expect(text).to.contain('"result":{"to":"ann","n":9007199254740993}');
  });

  it('are dropped if their ID is taken, which can come from the header of a webhook', async () => {
    const deliver = (id: string) => add('hooks', 'id_header=X-Delivery', '{}', { 'x-delivery': id });
    const outcomes = [await deliver('1'), await deliver('1'), await deliver('2')];
    expect(outcomes.map(({ id, duplicate }) => `${id} ${duplicate}`)).to.deep.equal([
      '1 false',
      '1 true',
      '2 false',
    ]);
    expect((await add('hooks', 'id_header=X-Delivery')).message).to.contain('lacks the header');
    expect((await scene.tidemark.queue('hooks').counts()).waiting).to.equal(2);
  });

  it('are stored once for each Idempotency-Key', async () => {
    const headers = { 'idempotency-key': 'k' };
    expect(await add('once', '', '1', headers)).to.deep.equal(await add('once', '', '1', headers));
    expect((await scene.tidemark.queue('once').counts()).waiting).to.equal(1);
  });

  it('can be delayed and debounced', async () => {
    await add('later', 'id=a&debounce=1h', '1');
    expect(await add('later', 'id=a&debounce=1h', '2')).to.include({ replaced: true });
    await add('later', `id=b&at=${Date.now() + 86_400_000}&priority=9`);
    for (const [id, data] of [
      ['a', '2'],
      ['b', '{}'],
    ])
      expect((await scene.http.request(`/v1/queues/later/jobs/${id}`)).json).to.include({
        state: 'delayed',
        data,
      });
  });

  it('that are dead have status 200 and their error', async () => {
    await add('broken', 'id=a&attempts=2&backoff=0&timeout=1h');
    scene.tidemark.queue('broken').process(() => {
      throw new Error('no luck');
    });
    const { status, json } = await scene.http.request('/v1/queues/broken/jobs/a?wait=5m');
    expect([status, json.state, json.attempts]).to.deep.equal([200, 'dead', 2]);
    expect(json.error).to.contain('no luck');
  });

  it('that do not exist have status 404', async () => {
    for (const end of ['', '?wait=5m', '/events'])
      expect((await scene.http.request(`/v1/queues/absent/jobs/a${end}`)).status, end).to.equal(404);
  });

  it('that do not exist yet make an EventSource try again if it follows them', async () => {
    await add('early', 'id=other');
    for (const queue of ['absent', 'early']) {
      const { status, text } = await scene.http.request(`/v1/queues/${queue}/jobs/a/events?follow=true`);
      expect(status).to.equal(200);
      expect(text).to.match(/^retry: \d+\n[^]*event: error\n[^]*RESOURCE_NOT_FOUND/);
    }
    await add('early', 'id=a');
    const events = scene.http.events('/v1/queues/early/jobs/a/events?follow=true');
    expect((await events.next()).value).to.include({ name: 'started' });
    await events.return();
  });

  it('show their progress as events, which resume, and end after the last one', async () => {
    await add('videos', 'id=v');
    const all = scene.http.events('/v1/queues/videos/events');
    await nextEvent(all, 'started');
    const mayFinish = deferred();
    scene.tidemark.queue('videos').process(async (job) => {
      job.progress({ percent: 50 });
      await mayFinish.promise;
      return 'done';
    });
    const path = '/v1/queues/videos/jobs/v/events';
    const first = scene.http.events(path);
    const progress = await nextEvent(first, 'message');
    await first.return();
    expect(progress.data).to.deep.include({ type: 'progress', id: 'v', progress: { percent: 50 } });
    mayFinish.resolve();
    const rest = (await scene.http.allEvents(path, progress.id)).filter(({ name }) => name === 'message');
    expect(rest.at(-1)!.data).to.include({ type: 'completed', result: 'done' });
    expect(rest.map(({ id }) => id)).not.to.include(progress.id);
    expect(
      (await scene.http.request(path, { headers: { 'last-event-id': rest.at(-1)!.id! } })).status,
    ).to.equal(204);
    expect((await nextEvent(all, 'message')).data.type).to.equal('progress');
    await all.return();
  });

  it('are not stored in a full queue if the status is 4xx @extended', async () => {
    await scene.admin.queues.create('full', { maxBacklog: { jobs: 1 } });
    const statuses: number[] = [];
    while ((statuses.at(-1) ?? 200) === 200)
      statuses.push(
        (await scene.http.post('/v1/queues/full/jobs', '1', { 'connect-timeout-ms': '3000' })).status,
      );
    // A slow machine can reach the time limit before the leader has responded.
    expect(statuses.at(-1)).to.be.oneOf([429, 504]);
    if (statuses.at(-1) === 429)
      expect((await scene.tidemark.queue('full').counts()).waiting).to.equal(statuses.length - 1);
  });
});
