import { once } from 'node:events';
import { connect } from '@tidemark/client';
import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import type { ConsoleTest } from '../console-fixture.ts';

const STACK = `RangeError: The image is 0 pixels wide
    at scaleTo (/app/images.js:41:11)
    at resize (/app/workers/thumbnails.js:17:22)`;

export function testJobs(test: ConsoleTest): void {
  test('shows why a job waits and how it has failed, runs it now, and finds its result', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    const name = 'thumbnail-renders';
    const queue = own(connect(brokers, { onError: () => undefined })).queue<{ file: string }>(name, {
      partitions: 1,
      backoff: '1h',
    });
    const options = { key: 'album-7', name: 'resize' };
    await queue.add({ file: 'beach.jpg' }, { id: 'render-beach', ...options });
    await queue.add({ file: 'dunes.jpg' }, { id: 'render-dunes', ...options });
    queue.process(({ data: { file }, attempt }) => {
      if (file === 'beach.jpg' && attempt === 1)
        throw Object.assign(new RangeError('The image is 0 pixels wide'), { stack: STACK });
      return { url: `https://cdn.example.com/small/${file}`, bytes: 18_204, hash: 9007199254740993n };
    });
    await until(async () => (await queue.find('render-beach'))?.failures.length === 1);
    await ui.open('queue', { name, state: 'waiting' });
    await ui.click('render-dunes');
    const why = ui.page.getByRole('region', { name: 'Why it waits' });
    await ui.see('Waiting for an earlier job with its key', why);
    await ui.audit('job-blocked');
    await ui.click('render-beach', why);
    await ui.see('Waiting for its next attempt', why);
    await ui.see(/RangeError: The image is 0 pixels wide\s+at /);
    await ui.audit('job-retrying');
    await ui.click('Run now');
    expect(await ui.submit('Run now')).to.equal(`tidemark queue run-now ${name} render-beach`);
    await admin.queues.waitForJob(name, 'render-dunes');

    await ui.open('queues');
    await ui.page.getByLabel('Find a job by ID').fill('render-beach');
    await ui.page.keyboard.press('Enter');
    await ui.see('small/beach.jpg', ui.page.getByRole('group', { name: 'Result' }));
    await ui.see('9007199254740993', ui.page.getByRole('group', { name: 'Result' }));
    await ui.audit('job-completed');
    await ui.click(`${name}:0:0`);
    await ui.click('Open the job');
    await ui.see('Attempt 2');

    await Promise.all(Array.from({ length: 30 }, (_, at) => queue.request({ file: `photo-${at}.jpg` })));
    await ui.open('queue', { name, state: 'completed' });
    await ui.row('photo-29.jpg').waitFor();
    await ui.audit('queue-completed');
    const minutes = await admin.queues.recentActivity(name);
    const sum = (count: 'completed' | 'failed'): number =>
      minutes.reduce((total, each) => total + each[count], 0);
    expect([minutes.length, sum('completed'), sum('failed')]).to.deep.equal([60, 32, 1]);
    await ui.click('Next');
    await ui.row('render-beach').waitFor();
    await ui.page.getByLabel('Find a job by ID').fill('render-forest');
    await ui.page.keyboard.press('Enter');
    await ui.see('has no job with this ID');
  });

  test('shows the progress and log of a running job, cancels it, and resends a dead one', async ({
    brokers,
    own,
    ui,
  }) => {
    const name = 'report-exports';
    const queue = own(connect(brokers, { onError: () => undefined })).queue<{ year: number }>(name, {
      partitions: 1,
      attempts: 1,
    });
    let isDown = true;
    queue.process(async (job) => {
      if (job.data.year === 2024 && isDown) throw new Error('The archive of 2024 is offline');
      if (job.data.year === 2024) return;
      job.log('Read 12,000 of 30,000 rows');
      job.progress(40);
      await once(job.signal, 'abort');
    });
    const dead = await queue.add({ year: 2024 });
    await queue.add({ year: 2025 }, { id: 'export-2025', name: 'yearly-report' });
    try {
      await until(async () => (await queue.find('export-2025'))?.progress === 40);
      await ui.open('queue', { name, state: 'active' });
      await ui.click('export-2025');
      await ui.see('40 %');
      await ui.see('Read 12,000 of 30,000 rows');
      await ui.audit('job-active');
      await ui.click('Cancel job');
      expect(await ui.submit('Cancel job')).to.equal(`tidemark queue cancel ${name} export-2025`);
      await ui.see('It was cancelled by its ID.');
    } finally {
      await queue.cancel('export-2025');
    }
    await until(async () => (await queue.counts()).dead === 1);
    await ui.open('queue', { name, state: 'dead' });
    await ui.click(dead.id);
    await ui.see('It has failed for good');
    await ui.page.getByRole('button', { name: 'Discard' }).waitFor();
    await ui.audit('job-dead');
    isDown = false;
    await ui.click('Resend');
    await ui.submit('Resend');
    await until(async () => (await queue.find(dead.id))?.state === 'completed');
  });

  test('shows for which child a parent waits, and completes the flow after a resend', async ({
    brokers,
    own,
    ui,
  }) => {
    const tidemark = own(connect(brokers, { onError: () => undefined }));
    const albums = tidemark.queue<string>('photo-albums', { partitions: 1 });
    const scaling = tidemark.queue<number>('photo-scaling', { partitions: 1, attempts: 1 });
    let hasMemory = false;
    albums.process(async (job) => (await job.children()).map(({ result }) => result));
    scaling.process(({ data: width }) => {
      if (width === 4_000 && !hasMemory) throw new Error('Out of memory');
      return `cover-${width}.jpg`;
    });
    const children = [100, 800, 4_000].map((width) => ({
      queue: scaling,
      id: `cover-${width}`,
      data: width,
    }));
    await tidemark.addFlow({ queue: albums, id: 'album-cover', data: 'cover.jpg', children });
    await until(async () => {
      const { ended, waitingFor = [] } = (await albums.find('album-cover'))?.children ?? {};
      return ended === 2 && waitingFor[0]?.state === 'dead';
    });
    await ui.open('queue', { name: albums.name });
    await ui.click('album-cover');
    const why = ui.page.getByRole('region', { name: 'Why it waits' });
    await ui.see('Waiting for a dead child', why);
    await ui.row('cover-800.jpg').waitFor();
    await ui.audit('job-parent');
    await ui.click('cover-4000', why);
    hasMemory = true;
    await ui.click('Resend');
    await ui.submit('Resend');
    await albums.wait('album-cover');
    await ui.click('album-cover');
    await ui.see('cover-4000.jpg', ui.page.getByRole('group', { name: 'Result', exact: true }));
    expect(await ui.page.locator('dt').allInnerTexts())
      .to.include('Ready')
      .and.not.include('Added');
  });

  test('warns that a parent fails if its dead child is discarded', async ({ brokers, own, ui }) => {
    const tidemark = own(connect(brokers, { onError: () => undefined }));
    const queue = tidemark.queue('book-prints', { partitions: 1, attempts: 1 });
    queue.process(() => Promise.reject(new Error('Out of paper')));
    await tidemark.addFlow({ queue, id: 'book', children: [{ queue, id: 'chapter' }] });
    await until(async () => (await queue.counts()).dead === 1);
    const { name } = queue;
    for (const [page, parameters, button, warning] of [
      ['job', { name, id: 'chapter' }, 'Discard', 'its parent book fails for good'],
      ['queue', { name, state: 'dead' }, 'Discard', 'its parent book fails for good'],
      ['queue', { name, state: 'dead' }, 'Discard all', 'their parents fail for good'],
    ] as const) {
      await ui.open(page, parameters);
      await ui.click(button);
      expect(await ui.dialog.innerText()).to.contain(warning);
      await ui.click('Cancel', ui.dialog);
    }
  });

  test('offers to search all queues for a job that is not in this one', async ({
    admin,
    brokers,
    own,
    ui,
  }) => {
    await admin.queues.create('label-prints', { partitions: 1 });
    await own(connect(brokers)).queue('parcel-pickups', { partitions: 1 }).add('box', { id: 'parcel-9' });
    await ui.open('job', { name: 'label-prints', id: 'parcel-9' });
    await ui.click('Search all queues');
    await ui.page.getByRole('link', { name: 'parcel-pickups', exact: true }).waitFor();
  });

  test('says what the shading in the chart of a queue means', async ({ admin, ui }) => {
    await admin.queues.create('stock-counts', { partitions: 1 });
    await ui.open('queue', { name: 'stock-counts' });
    expect(await ui.page.locator('figcaption').innerText()).to.contain('shaded minutes are incomplete');
  });
}
