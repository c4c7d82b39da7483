// A line chart over time. Its legend has the latest values or the totals, or the values at the time that the
// pointer or the arrow keys have selected.

import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { formatTime } from '../../format.ts';
import { legendValue } from './legend.ts';
import { Plot, UNITS, type PlotData } from './plot.ts';

const KEY_STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -30,
  PageUp: 30,
  Home: -Infinity,
  End: Infinity,
};

interface ChartProps extends PlotData {
  readonly title: string;
  /** If set, the legend has the total of each line while no time is selected, and this text says so. */
  readonly totalsNote?: string;
}

export function Chart({ title, totalsNote, ...data }: ChartProps) {
  const { timestampsMs, isPartial, lines, unit } = data;
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | undefined>(undefined);
  const [selected, setSelected] = useState<number | undefined>(undefined);
  useLayoutEffect(() => {
    if (plot.current === undefined) plot.current = new Plot(element.current!, data, setSelected);
    else plot.current.update(data);
  }, [timestampsMs]);
  useLayoutEffect(() => () => plot.current?.close(), []);

  const last = timestampsMs.length - 1;
  const index = Math.min(selected ?? last, last);
  const time = formatTime(timestampsMs[index]!).slice(-8);
  const legendAt = (at: number | 'total') =>
    Object.entries(lines).map(([label, values]) => [label, UNITS[unit].format(legendValue(values, at))]);
  const legend = legendAt(selected === undefined && totalsNote !== undefined ? 'total' : index);
  const note = selected === undefined ? totalsNote : time;
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = KEY_STEPS[event.key];
    if (step === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    plot.current!.select(Math.max(0, Math.min(last, index + step)));
  };
  return (
    <figure class="card chart">
      <figcaption>
        <h3>
          {note === undefined ? (
            title
          ) : (
            <>
              {title} <span class="muted">{note}</span>
            </>
          )}
        </h3>
        {legend.map(([label, value]) => (
          <span key={label} class="legend">
            {label} <strong>{value}</strong>
          </span>
        ))}
      </figcaption>
      <div
        ref={element}
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={title}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={index}
        aria-valuetext={`${time}: ${legendAt(index)
          .map((each) => each.join(' '))
          .join(', ')}${isPartial[index] ? ', incomplete' : ''}`}
        onKeyDown={onKeyDown}
        onBlur={() => plot.current!.select(undefined)}
      />
    </figure>
  );
}
