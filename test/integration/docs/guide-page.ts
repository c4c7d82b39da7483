// Turns a guide into the steps that a reader of one language takes. Between `<!-- tabs -->` and
// `<!-- /tabs -->`, a paragraph such as **Go** begins the part for that language. The blocks mean:
//
//   js, python or go after a line "`NAME`:"   a file, which a command must use
//   js, python or go without a name           a snippet, which runs in the frame of Getting started
//   text                                      the output of the snippet before it, or of those in the tabs
//   console                                   commands with their output; ^C and a final & work as in a shell
//   sh                                        commands that must succeed
//
// `<!-- not run: REASON -->` or `<!-- run by: TEST FILE -->` before a block excludes it. Any other block is
// an error.

export type Language = 'Node' | 'Python' | 'Go' | 'curl';
export type Syntax = 'js' | 'python' | 'go';

/** A block with this text is the program into which snippets are put. */
export const FRAME_MARK = 'The snippet goes here.';

export type Step = { readonly line: number; readonly tab: Language | undefined } & (
  | { readonly kind: 'file'; readonly name: string; readonly code: string }
  | { readonly kind: 'frame'; readonly syntax: Syntax; readonly code: string }
  | { readonly kind: 'snippet'; readonly syntax: Syntax; readonly code: string; output: string[] }
  | { readonly kind: 'command'; readonly command: string; readonly output: string[] | undefined }
  | { readonly kind: 'elsewhere'; readonly test: string }
);

export interface GuidePage {
  /** The languages that have a tab, or Node if the page has no tabs. */
  readonly languages: readonly Language[];
  readonly steps: readonly Step[];
}

const TOKEN =
  /^<!-- (?<tabs>\/?tabs) -->$|^\*\*(?<label>Node|Python|Go|curl)\*\*$|(?:^<!-- (?<mark>not run|run by): (?<reason>.+) -->\n\n)?(?:^`(?<name>[\w./-]+)`:\n\n)?^(?<indent> *)```(?<syntax>\w*)\n(?<code>[^]*?)^ *```$/gm;

const linesOf = (text: string): string[] => text.split('\n').slice(0, -1);

/** Throws if a block would not be run, or if tabs lack Node, Python or Go. */
export function parseGuide(markdown: string): GuidePage {
  const steps: Step[] = [];
  const languages = new Set<Language>();
  let labels: Language[] | undefined;
  let awaitingOutput: Extract<Step, { kind: 'snippet' }>[] = [];

  for (const match of markdown.matchAll(TOKEN)) {
    const { tabs, label, mark, reason = '', name, indent, syntax, code = '' } = match.groups!;
    const at = { line: markdown.slice(0, match.index).split('\n').length, tab: labels?.at(-1) };
    const fail = (problem: string): never => {
      throw new Error(`line ${at.line}: ${problem}`);
    };
    if (tabs === 'tabs') {
      if (labels !== undefined) fail('the previous tabs are not closed');
      [labels, awaitingOutput] = [[], []];
    } else if (tabs !== undefined) {
      if (!/^Node,Python,Go(,curl)?$/.test(String(labels)))
        fail('tabs must be Node, Python, Go, and maybe curl');
      labels = undefined;
    } else if (label !== undefined) {
      (labels ?? fail('the label is outside of tabs')).push(label as Language);
      languages.add(label as Language);
    } else if (mark !== undefined) {
      if (mark === 'run by') steps.push({ ...at, kind: 'elsewhere', test: reason });
    } else if (indent !== '') {
      fail('an indented block is not run');
    } else if (syntax === 'js' || syntax === 'python' || syntax === 'go') {
      if (code.includes(FRAME_MARK)) steps.push({ ...at, kind: 'frame', syntax, code });
      else if (name !== undefined) steps.push({ ...at, kind: 'file', name, code });
      else {
        if (at.tab === undefined) awaitingOutput = [];
        awaitingOutput.push({ ...at, kind: 'snippet', syntax, code, output: [] });
        steps.push(awaitingOutput.at(-1)!);
      }
    } else if (syntax === 'text') {
      const snippets = at.tab === undefined ? awaitingOutput.splice(0) : awaitingOutput.splice(-1);
      if (snippets.length === 0) fail('the output belongs to no snippet');
      for (const snippet of snippets) snippet.output = linesOf(code);
    } else if (syntax === 'console' && code.startsWith('$ ')) {
      for (const part of code.split(/^\$ /m).slice(1)) {
        const [command = '', ...output] = linesOf(part.replace(/\\\n */g, ''));
        steps.push({ ...at, kind: 'command', command, output });
      }
    } else if (syntax === 'sh') {
      steps.push({ ...at, kind: 'command', command: code, output: undefined });
    } else {
      fail('the block is neither run nor marked with <!-- not run: REASON -->');
    }
  }
  if (labels !== undefined) throw new Error('the last tabs are not closed');
  requireUseOfFiles(steps);
  return { languages: languages.size === 0 ? ['Node'] : [...languages], steps };
}

function requireUseOfFiles(steps: readonly Step[]): void {
  for (const file of steps) {
    if (file.kind !== 'file') continue;
    // Commands name a Go program by its folder.
    const [name = ''] = file.name.split('/');
    const isUsed = steps.some((step) =>
      step.kind === 'command'
        ? step.command.split(/[\s/]/).includes(name)
        : step.kind === 'file' && step.code.includes(`'./${name}'`),
    );
    if (!isUsed) throw new Error(`line ${file.line}: no command runs ${file.name}`);
  }
}

/**
 * Only Node runs the `sh` blocks after the last tabs, because nothing of another language depends on them.
 */
export function stepsIn({ steps }: GuidePage, language: Language): Step[] {
  const own = steps.filter(({ tab }) => tab === undefined || tab === language);
  if (language === 'Node') return own;
  const last = own.findLastIndex(
    (step) => step.tab !== undefined || ('output' in step && step.output !== undefined),
  );
  return own.slice(0, last + 1);
}
