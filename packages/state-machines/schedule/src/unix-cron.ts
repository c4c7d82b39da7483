// Translates the five fields of Unix cron (crontab(5)) to Quartz expressions: minute, hour, day of month,
// month and day of week.
//
// Sunday is 0 or 7. If both days are restricted, a day matches if either does. Quartz cannot express that, so
// there are then two expressions. A field is restricted unless it is `*` or `*/1`. Vixie cron also treats
// `*/2` as unrestricted, but POSIX and most libraries do not.

const MACROS: ReadonlyMap<string, string> = new Map([
  ['@YEARLY', '0 0 1 1 *'],
  ['@ANNUALLY', '0 0 1 1 *'],
  ['@MONTHLY', '0 0 1 * *'],
  ['@WEEKLY', '0 0 * * 0'],
  ['@DAILY', '0 0 * * *'],
  ['@MIDNIGHT', '0 0 * * *'],
  ['@HOURLY', '0 * * * *'],
]);
const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

/** Whether the expression is meant as Unix cron. It may still be invalid. */
export const isUnixCron = (expression: string): boolean =>
  expression.trim().startsWith('@') || expression.trim().split(/\s+/).length === 5;

/**
 * Returns the expressions, or the end of a sentence that says what is wrong. The caller checks the first four
 * fields.
 */
export function toQuartz(expression: string): readonly string[] | string {
  const text = expression.trim().toUpperCase();
  const fields = text.startsWith('@') ? MACROS.get(text) : text;
  if (fields === undefined) return `is not one of ${[...MACROS.keys()].join(' ').toLowerCase()}`;
  // An expression with five fields and a `?` is probably a Quartz expression that lacks a field. Read as Unix
  // cron, it would fire at unintended times.
  if (fields.includes('?')) return 'has five fields and a ?: use * for Unix cron, or six fields for Quartz';
  const [minute, hour, dayOfMonth, month, dayOfWeek] = fields.split(/\s+/);
  const byDate = `0 ${minute} ${hour} ${dayOfMonth} ${month} ?`;
  if (isEvery(dayOfWeek!)) return [byDate];
  const weekdays = dayOfWeek!.split(',').map(quartzWeekdays);
  if (weekdays.includes(undefined))
    return `has an invalid day of week: ${dayOfWeek}; use 0 to 7 or SUN to SAT`;
  const byWeekday = `0 ${minute} ${hour} ? ${month} ${weekdays.join()}`;
  return isEvery(dayOfMonth!) ? [byWeekday] : [byDate, byWeekday];
}

const isEvery = (field: string): boolean => field === '*' || field === '*/1';

/**
 * Translates one item of a Unix day-of-week list to Quartz, where Sunday is 1. Returns undefined if the item
 * is invalid.
 */
function quartzWeekdays(member: string): string | undefined {
  const [, from, to, step, suffix = ''] =
    /^(\*|\d|[A-Z]{3})(?:(?:-(\w+))?(?:\/([1-7]))?|(L|#[1-5]))$/.exec(member) ?? [];
  if (from === undefined || (from === '*' && (to !== undefined || suffix !== ''))) return undefined;
  const first = from === '*' ? 0 : weekday(from);
  const isOpen = from === '*' || step !== undefined;
  const last = to === undefined ? (isOpen ? 7 : first) : weekday(to);
  if (first < 0 || last < 0) return undefined;
  const days: string[] = [];
  // FRI-SUN continues in the next week.
  for (let day = first; day <= (last < first ? last + 7 : last); day += Number(step ?? 1)) {
    days.push(`${(day % 7) + 1}${suffix}`);
  }
  return days.join();
}

/** Returns the Unix number of a weekday that is given as a digit or a name, or -1 if the text is invalid. */
const weekday = (text: string): number => (/^[0-7]$/.test(text) ? Number(text) : WEEKDAYS.indexOf(text));
