// Extracts the TypeScript, JavaScript and shell examples of a Markdown file. A comment before a block defines
// how to test it:
//
//   <!-- not run: needs Docker -->     the reason is required
//   <!-- run with: mocha -->           uses a test runner instead of running the file directly

export interface Example {
  /** Position of the first line of code, such as `README.md:12`. */
  readonly where: string;
  readonly language: 'ts' | 'js' | 'sh';
  readonly code: string;
  readonly notRun: string | undefined;
  readonly runner: string | undefined;
}

const BLOCK = /(?:<!-- (not run|run with): ([^>]+) -->\n\n)?^```(ts|js|sh)\n(.*?)^```$/gms;

export function examplesIn(name: string, markdown: string): readonly Example[] {
  return [...markdown.matchAll(BLOCK)].map((match) => {
    const [text, marker, value, language, code = ''] = match;
    const codeAt = match.index + text.length - code.length - '```'.length;
    return {
      where: `${name}:${markdown.slice(0, codeAt).split('\n').length}`,
      language: language as Example['language'],
      code,
      notRun: marker === 'not run' ? value : undefined,
      runner: marker === 'run with' ? value : undefined,
    };
  });
}
