import { expect } from 'chai';
import { until } from '../../../eventually.ts';
import type { ConsoleTest } from '../console-fixture.ts';

/** A test cannot wait for an hour. No broker has recorded the minutes 28 to 32. */
function hourWithGap() {
  const slots = Array.from({ length: 360 }, (_, at) => at);
  const isGap = (at: number): boolean => at >= 168 && at < 192;
  const wave = (mean: number, period: number) =>
    slots.map((at) => (isGap(at) ? null : mean * (1 + Math.sin(at / period) / 4)));
  return {
    intervalMs: 10_000,
    timestampsMs: slots.map((at) => Date.UTC(2026, 0, 5, 9) + 10_000 * at),
    isPartial: slots.map(isGap),
    unreachable: [],
    series: {
      recordsInPerSecond: wave(8_000, 20),
      recordsOutPerSecond: wave(16_000, 20),
      bytesInPerSecond: wave(4e6, 20),
      bytesOutPerSecond: wave(8e6, 20),
      produceP50Ms: wave(2, 7),
      produceP99Ms: wave(9, 3),
      consumerLag: wave(1_200, 30),
      waitingJobs: wave(300, 11),
    },
  };
}

/** A script that says whether the first chart has this color at a fraction of its time axis. */
const hasColor = (rgb: readonly number[], fraction: number): string => `(() => {
  const [canvas, area] = [document.querySelector('canvas'), document.querySelector('.u-over')];
  const { data } = canvas.getContext('2d').getImageData(area.offsetLeft + ${fraction} * area.offsetWidth - 5, 0, 10, canvas.height);
  return data.some((alpha, at) => at % 4 === 3 && alpha > 200 && [${rgb.join()}].every((value, channel) => Math.abs(data[at - 3 + channel] - value) < 4));
})()`;
const LINE = { light: [9, 105, 123], dark: [92, 207, 224] };

export function testCharts(test: ConsoleTest): void {
  test('draws gaps as gaps, follows the theme and the window, and needs only a keyboard', async ({
    own,
    ui,
  }) => {
    const { page } = ui;
    const [viewport, theme] = [page.viewportSize()!, page.getByLabel('Theme')];
    const tabTo = (key: string, selector: string) =>
      until(async () => {
        await page.keyboard.press(key);
        return (await page.locator(`${selector}:focus`).count()) > 0;
      });
    own({
      close: () =>
        Promise.all([page.unrouteAll(), page.setViewportSize(viewport), theme.selectOption('system')]),
    });
    await page.route('**/api/cluster/activity', (route) => route.fulfill({ json: hourWithGap() }));

    await ui.open('clients');
    await tabTo('Shift+Tab', 'nav a[href="#/overview"]');
    await page.keyboard.press('Enter');
    await tabTo('Tab', '[aria-label="Records per second"]');
    await page.keyboard.press('Home');
    await page.locator('[aria-valuetext="09:00:00: Produced 8,000, Consumed 16,000"]').waitFor();
    for (let minutes = 0; minutes < 30; minutes += 5) await page.keyboard.press('PageUp');
    await page.locator('[aria-valuetext="09:30:00: Produced –, Consumed –, incomplete"]').waitFor();
    expect(await page.evaluate(hasColor(LINE.light, 0.25))).to.equal(true);
    expect(await page.evaluate(hasColor(LINE.light, 0.5))).to.equal(false);

    await tabTo('Shift+Tab', '[aria-label=Theme]');
    await page.keyboard.press('End');
    await until(() => page.evaluate<boolean>(hasColor(LINE.dark, 0.25)));
    await ui.audit('overview-dark');

    await page.setViewportSize({ width: 400, height: 800 });
    await until(async () => (await page.locator('canvas').first().boundingBox())!.width < 400);
    expect(await page.evaluate('document.documentElement.scrollWidth')).to.equal(400);
  });

  test('shows the current item of the menu in a narrow window', async ({ own, ui }) => {
    const viewport = ui.page.viewportSize()!;
    own({ close: () => ui.page.setViewportSize(viewport) });
    await ui.page.setViewportSize({ width: 400, height: 800 });
    await ui.open('clients');
    const { x, width } = (await ui.page.locator('.sidebar [aria-current]').boundingBox())!;
    expect(x).to.be.within(0, 400 - width);
  });
}
