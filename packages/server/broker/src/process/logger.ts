// The process log: JSON lines on stderr, which keeps stdout free for results. Repeated lines are limited
// (`log-rate-limiter.ts`), except for fatal errors, the levels debug and trace, and lines with the field
// `audit`.

import { destination, pino, type DestinationStream, type Logger } from 'pino';
import { LogRateLimiter, type LogRateLimits } from './log-rate-limiter.ts';

const LIMITED_FROM = 30; // info
const UNLIMITED_FROM = 60; // fatal

/** `sync` writes each line before the call returns, so that the last lines before a crash are not lost. */
const stderr = (): DestinationStream => destination({ fd: 2, sync: true });

export function createLogger(
  level: string,
  base: Readonly<Record<string, unknown>>,
  into: DestinationStream = stderr(),
  limits?: LogRateLimits,
): Logger {
  const repeats = new LogRateLimiter(limits);
  return pino(
    {
      level,
      base: { ...base },
      timestamp: () => `,"time":"${new Date(Date.now()).toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      hooks: {
        logMethod(args, method, number) {
          const message = args.find((each): each is string => typeof each === 'string');
          const isAudit = (args[0] as { readonly audit?: boolean } | undefined)?.audit === true;
          const isLimited =
            !isAudit && message !== undefined && number >= LIMITED_FROM && number < UNLIMITED_FROM;
          const write = (...line: Parameters<typeof method>): void => {
            method.apply(this, line);
          };
          const summary = (withheld: number): void => write({ withheld }, `${message ?? ''} (repeated)`);
          if (!isLimited || repeats.admits(number, message, summary)) write(...args);
        },
      },
    },
    into,
  );
}
