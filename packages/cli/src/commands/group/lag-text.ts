// Shows the lag of a group. With bindings or a filter it is an upper bound, such as `<=120`.

/** `lag` is -1 if unknown. */
export function lagText(lag: number, isUpperBound: boolean | undefined): string | number {
  if (lag < 0) return '-';
  return lag > 0 && isUpperBound === true ? `<=${lag}` : lag;
}
