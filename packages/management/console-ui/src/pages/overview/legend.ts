// The figures in the legend of a chart.

/** The value of a line at an index, or its total. Null is a gap. */
export const legendValue = (values: readonly (number | null)[], at: number | 'total'): number | undefined =>
  at === 'total' ? values.reduce<number>((sum, value) => sum + (value ?? 0), 0) : (values[at] ?? undefined);
