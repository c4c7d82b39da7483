// Draws up to two lines with uPlot, in the size of an element and the colors of the current theme.

import uPlot from 'uplot';
import { formatBytes, formatCount, formatDuration, formatTime } from '../../format.ts';

const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumFractionDigits: 1 });
const DECIMAL_STEPS = Array.from({ length: 16 }, (_, power) =>
  [1, 2, 5].map((each) => each * 10 ** power),
).flat();
const BINARY_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);

/** Only small rates need a fraction. */
export const formatAmount = (value = -1): string => formatCount(value < 10 ? value : Math.round(value));

export const UNITS = {
  count: { format: formatAmount, tick: (value: number) => compact.format(value), steps: DECIMAL_STEPS },
  bytes: { format: formatBytes, tick: formatBytes, steps: BINARY_STEPS },
  ms: { format: formatDuration, tick: formatDuration, steps: DECIMAL_STEPS },
};

export interface PlotData {
  readonly unit: keyof typeof UNITS;
  readonly timestampsMs: number[];
  /** For each timestamp, whether its values are incomplete. The chart shades those times. */
  readonly isPartial: readonly boolean[];
  /** By label. Null is a gap. */
  readonly lines: Readonly<Record<string, (number | null)[]>>;
}

const MINUTE_MS = 60_000;
const HIDDEN = { left: -10, top: -10 };

export class Plot {
  readonly #element: HTMLElement;
  readonly #plot: uPlot;
  readonly #redraw = (): void => this.#plot.redraw(false);
  readonly #size = new ResizeObserver(() => this.#plot.setSize(sizeOf(this.#element)));
  readonly #chosenTheme = new MutationObserver(this.#redraw);
  readonly #systemTheme = matchMedia('(prefers-color-scheme: dark)');
  #data: PlotData;

  /** `onSelect` gets the index of the time under the cursor, which all plots share. */
  constructor(element: HTMLElement, data: PlotData, onSelect: (index: number | undefined) => void) {
    this.#element = element;
    this.#data = data;
    const options: uPlot.Options = {
      ...sizeOf(element),
      ms: 1,
      padding: [10, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, points: { show: false }, sync: { key: 'time' } },
      scales: {
        x: { range: () => timeRange(this.#data) },
        y: { range: (_plot, _min, max) => [0, Math.max(2, max * 1.1)] },
      },
      axes: this.#axes(),
      series: [{}, ...Object.keys(data.lines).map((_, at) => this.#line(at))],
      hooks: {
        drawClear: [(plot) => this.#shade(plot)],
        setCursor: [({ cursor }) => onSelect(cursor.idx ?? undefined)],
      },
    };
    this.#plot = new uPlot(options, columnsOf(data), element);
    this.#size.observe(element);
    this.#chosenTheme.observe(document.documentElement, { attributeFilter: ['data-theme'] });
    this.#systemTheme.addEventListener('change', this.#redraw);
  }

  /** The unit and the labels stay the same. */
  update(data: PlotData): void {
    this.#data = data;
    this.#plot.setData(columnsOf(data));
  }

  select(index: number | undefined): void {
    const plot = this.#plot;
    plot.setCursor(
      index === undefined ? HIDDEN : { left: plot.valToPos(this.#data.timestampsMs[index]!, 'x'), top: 0 },
    );
  }

  close(): void {
    this.#size.disconnect();
    this.#chosenTheme.disconnect();
    this.#systemTheme.removeEventListener('change', this.#redraw);
    this.#plot.destroy();
  }

  #axes(): uPlot.Axis[] {
    const { tick, steps } = UNITS[this.#data.unit];
    const common = {
      stroke: () => this.#color('--muted'),
      font: `11px ${getComputedStyle(this.#element).fontFamily}`,
      ticks: { show: false },
    };
    return [
      {
        ...common,
        size: 24,
        gap: 9,
        space: 72,
        grid: { show: false },
        values: (_plot, times, _axis, _space, stepMs) =>
          times.map((ms) => formatTime(ms).slice(-8, stepMs < MINUTE_MS ? undefined : -3)),
      },
      {
        ...common,
        size: 52,
        space: 22,
        incrs: steps,
        grid: { stroke: () => this.#color('--border'), width: 1 },
        values: (_plot, values) => values.map(tick),
      },
    ];
  }

  /**
   * The second line is dashed, so that it differs by more than its color, and does not hide an equal first
   * one.
   */
  #line(at: number): uPlot.Series {
    const stroke = (): string => this.#color(at === 0 ? '--accent' : '--second-line');
    return {
      stroke,
      width: 1.5,
      ...(at === 0
        ? { fill: () => this.#color('--area') }
        : { dash: [5 * devicePixelRatio, 2 * devicePixelRatio] }),
      points: {
        show: false,
        size: 5,
        fill: stroke,
        filter: () => isolatedPoints(Object.values(this.#data.lines)[at]!),
      },
    };
  }

  #shade(plot: uPlot): void {
    const { timestampsMs, isPartial } = this.#data;
    const { ctx, bbox } = plot;
    const x = (at: number): number => Math.round(plot.valToPos(timestampsMs[Math.max(0, at)]!, 'x', true));
    ctx.save();
    ctx.fillStyle = this.#color('--shade');
    for (const at of isPartial.keys())
      if (isPartial[at]) ctx.fillRect(x(at - 1), bbox.top, x(at) - x(at - 1), bbox.height);
    ctx.restore();
  }

  /** A canvas understands neither variables nor `light-dark()`, so the element resolves them. */
  #color(variable: string): string {
    this.#element.style.color = `var(${variable})`;
    return getComputedStyle(this.#element).color;
  }
}

const sizeOf = ({ clientWidth, clientHeight }: HTMLElement) => ({ width: clientWidth, height: clientHeight });

const columnsOf = ({ timestampsMs, lines }: PlotData): uPlot.AlignedData => [
  timestampsMs,
  ...Object.values(lines),
];

function timeRange({ timestampsMs }: PlotData): [number, number] {
  const endMs = timestampsMs.at(-1)!;
  return [Math.min(timestampsMs[0]!, endMs - MINUTE_MS), endMs];
}

/** A value between two gaps is not part of any line. */
const isolatedPoints = (values: readonly (number | null)[]): number[] =>
  [...values.keys()].filter(
    (at) => values[at] !== null && (values[at - 1] ?? values[at + 1] ?? null) === null,
  );
