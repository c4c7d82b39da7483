// Plugins for markdown-it that render the pages as GitHub does, and turn groups of languages into tabs.
const LABEL = /^\*\*(Node|Python|Go|curl)\*\*$/;

/**
 * Replaces `<!-- tabs -->`, the labels and `<!-- /tabs -->` with a component that has a slot for each label.
 */
export function languageTabs(md) {
  md.core.ruler.after('block', 'language-tabs', ({ tokens, env, Token }) => {
    const fail = (problem) => {
      throw new Error(`${env.relativePath}: ${problem}`);
    };
    let group;
    for (let at = 0; at < tokens.length; at++) {
      const token = tokens[at];
      const marker = token.type === 'html_block' ? token.content.trim() : undefined;
      const label = token.type === 'paragraph_open' ? LABEL.exec(tokens[at + 1].content)?.[1] : undefined;
      if (marker === '<!-- tabs -->') {
        if (group !== undefined) fail('<!-- /tabs --> is missing');
        group = { start: token, labels: [] };
      } else if (group !== undefined && label !== undefined) {
        if (group.labels.includes(label)) fail(`a group of tabs has ${label} twice`);
        const slot = new Token('html_block', '', 0);
        slot.content = `${group.labels.length > 0 ? '</template>' : ''}<template #${label}>\n`;
        tokens.splice(at, 3, slot);
        group.labels.push(label);
      } else if (group?.labels.length === 0) {
        fail('a group of tabs must begin with **Node**, **Python**, **Go** or **curl**');
      } else if (marker === '<!-- /tabs -->') {
        if (group === undefined) fail('<!-- tabs --> is missing');
        group.start.content = `<LanguageTabs labels="${group.labels.join(' ')}">\n`;
        token.content = '</template></LanguageTabs>\n';
        group = undefined;
      }
    }
    if (group !== undefined) fail('<!-- /tabs --> is missing');
  });
}

export function likeGitHub(md) {
  const { rules } = md.renderer;
  // Vue would evaluate text between double braces.
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
  const { fence } = rules;
  rules.fence = (tokens, at, ...rest) =>
    tokens[at].info === 'mermaid'
      ? `<MermaidDiagram source="${md.utils.escapeHtml(tokens[at].content)}" />\n`
      : fence(tokens, at, ...rest);
}
