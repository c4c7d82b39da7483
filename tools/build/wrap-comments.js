// A lint rule that wraps comments at the width of the code. `make format` applies its fixes. The formatter
// cannot wrap `//` comments, and the ESLint plugin for that purpose would install ESLint beside Oxlint.

/** The marker of a list item. The following lines of the item are indented by its length. */
const LIST_MARKER = /^ *(?:[-*]|\d+\.) /;
/** Lines whose layout matters: indented code, aligned columns, tables and directives for tools. */
const FIXED_LAYOUT = /^(?: |\||$|oxlint-|prettier-|@ts-)|\S {2,}\S/;
/** A word, in which links and short code spans stay together although they contain spaces. */
const WORD = /(?:\{@link [^}]*\}|`[^`]{1,60}`|\S)+/g;
/** At the start of a line, these words would turn the line into a list item, a table row or a tag. */
const MARKUP = /^(?:[-*|]$|\d+\.$|@)/;

/**
 * Groups the lines of a comment. `indent` is the indentation of a paragraph's later lines, and is undefined
 * for a line that must stay as it is.
 * @param {readonly string[]} lines
 * @returns {{ lines: string[], indent: string | undefined }[]}
 */
function splitParagraphs(lines) {
  const paragraphs = [];
  let isFenced = false;
  let isExample = false;
  for (const line of lines) {
    const isFence = line.trimStart().startsWith('```');
    const isTag = line.startsWith('@');
    if (isFence) isFenced = !isFenced;
    if (isTag) isExample = line.startsWith('@example');
    const marker = LIST_MARKER.exec(line)?.[0] ?? '';
    const last = paragraphs.at(-1);
    const continues = last?.indent !== undefined && marker === '' && !isTag;
    const text = line.slice(continues && line.startsWith(last.indent) ? last.indent.length : marker.length);
    if (isFence || isFenced || isExample || FIXED_LAYOUT.test(text)) {
      paragraphs.push({ lines: [line], indent: undefined });
    } else if (continues && (line.startsWith(last.indent) || last.lines[0].startsWith('@'))) {
      last.lines.push(line);
    } else {
      paragraphs.push({ lines: [line], indent: isTag ? '  ' : ' '.repeat(marker.length) });
    }
  }
  return paragraphs;
}

/** Puts as many words of a paragraph on each line as fit into `width` columns. */
function fill({ lines, indent }, width) {
  const words = [];
  for (const [word] of lines
    .map((line) => line.trim())
    .join(' ')
    .matchAll(WORD)) {
    words.push(words.length > 0 && MARKUP.test(word) ? `${words.pop()} ${word}` : word);
  }
  const filled = [/^ */.exec(lines[0])[0] + words[0]];
  for (const word of words.slice(1)) {
    const fits = filled.at(-1).length + 1 + word.length <= width;
    filled.push(fits ? `${filled.pop()} ${word}` : indent + word);
  }
  return filled;
}

/**
 * Wraps the paragraphs that have a line of more than `width` columns, and keeps all others as they are.
 * @param {readonly string[]} lines The text of a comment, without its comment markers.
 * @param {number} width
 * @returns {string[]}
 */
export function wrapText(lines, width) {
  return splitParagraphs(lines).flatMap((paragraph) => {
    const isTooWide = paragraph.lines.some((line) => line.length > width);
    return isTooWide && paragraph.indent !== undefined ? fill(paragraph, width) : paragraph.lines;
  });
}

/** Returns a `//` or documentation comment that starts at `column`, wrapped at `width` columns. */
function wrapComment(comment, column, width) {
  const newline = `\n${' '.repeat(column)}`;
  const wrap = (text, pattern, marker) => {
    const lines = text.split('\n').map((line) => line.replace(pattern, ''));
    return wrapText(lines, width - column - marker.length).map((line) => (marker + line).trimEnd());
  };
  if (comment.startsWith('//')) return wrap(comment, /^ *\/\/ ?/, '// ').join(newline);
  const text = comment.slice('/**'.length, -'*/'.length).trim();
  return ['/**', ...wrap(text, /^ *\*(?: |$)/, ' * '), ' */'].join(newline);
}

/** Lists the comments that have their lines to themselves. Consecutive `//` lines form one comment. */
function findComments(source) {
  const comments = [];
  for (const { type, value, range, loc } of source.getAllComments()) {
    const { start, end } = loc;
    const code =
      source.lines[start.line - 1].slice(0, start.column) + source.lines[end.line - 1].slice(end.column);
    if (code.trim() !== '' || !(type === 'Line' || value.startsWith('*'))) continue;
    const last = comments.at(-1);
    const continues = type === 'Line' && last?.type === type && last.loc.end.line + 1 === start.line;
    const first = continues ? comments.pop() : { range, loc };
    comments.push({ type, range: [first.range[0], range[1]], loc: { start: first.loc.start, end } });
  }
  return comments;
}

/** The only option is the width in columns. */
export const wrapComments = {
  meta: { fixable: 'whitespace', schema: [{ type: 'integer' }] },
  create: (context) => ({
    Program() {
      const { sourceCode: source, options } = context;
      const [width] = options;
      for (const { range, loc } of findComments(source)) {
        if (source.lines.slice(loc.start.line - 1, loc.end.line).every((line) => line.length <= width))
          continue;
        const comment = source.text.slice(...range);
        const wrapped = wrapComment(comment, loc.start.column, width);
        if (wrapped === comment) continue;
        const message = `This comment is wider than ${width} columns. Run \`make format\`.`;
        context.report({ loc, message, fix: (fixer) => fixer.replaceTextRange(range, wrapped) });
      }
    },
  }),
};
