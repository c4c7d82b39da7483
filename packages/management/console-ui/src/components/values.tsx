// Links to resources, times, and commands.

import { useRef, useState } from 'preact/hooks';
import { formatRelativeTime, formatTime, UNKNOWN } from '../format.ts';
import { href } from '../router.ts';

export const TopicLink = ({ name }: { name: string }) => <a href={href('topic', { name })}>{name}</a>;
export const GroupLink = ({ name }: { name: string }) => <a href={href('group', { name })}>{name}</a>;
export const QueueLink = ({ name }: { name: string }) => <a href={href('queue', { name })}>{name}</a>;

export const recordHref = ({
  topic,
  partition,
  offset,
}: {
  topic: string;
  partition: number;
  offset: string;
}): string => href('record', { topic, partition, offset });

/** Relative to now, unless `isExact`. The tooltip has the other form. */
export function Time({ ms, isExact = false }: { ms: number | undefined; isExact?: boolean }) {
  if (ms === undefined || ms === -1) return <>{UNKNOWN}</>;
  const [relative, exact] = [formatRelativeTime(ms), formatTime(ms)];
  return (
    <span class="time" title={isExact ? relative : exact}>
      {isExact ? exact : relative}
    </span>
  );
}

/** For a POSIX shell. Names come from clients, so they must never become a part of the command's syntax. */
const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

export type CommandArguments = readonly (string | number)[];

/** The equivalent `tidemark` command. `stdin` is piped into it. */
export function Command({ args, stdin }: { args: CommandArguments; stdin?: string | undefined }) {
  const pipe = stdin === undefined ? '' : `printf %s ${quoted(stdin)} | `;
  return <Copyable text={`${pipe}tidemark ${args.map((each) => quoted(String(each))).join(' ')}`} />;
}

export function Copyable({ text }: { text: string }) {
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState('');
  const copy = (): void => {
    getSelection()?.selectAllChildren(code.current!);
    // Without TLS, the text is only selected.
    if (isSecureContext) void navigator.clipboard.writeText(text).then(() => setCopied(text));
  };
  return (
    <div class="command">
      <code ref={code}>{text}</code>
      <button type="button" class="small" onClick={copy}>
        {copied === text ? 'Copied' : 'Copy'}
      </button>
    </div>
  );
}
