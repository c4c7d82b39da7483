// Declares gauges whose values are read during a scrape.

export interface GaugeSample {
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

export type AddGauge = (
  name: string,
  help: string,
  labelNames: readonly string[],
  read: () => Iterable<GaugeSample> | Promise<Iterable<GaugeSample>>,
) => void;

export const singleSample = (value: number): Iterable<GaugeSample> => [{ labels: {}, value }];
