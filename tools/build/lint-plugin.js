// Two rules of ESLint that Oxlint lacks or implements only in part, and the rule that wraps comments.
import { wrapComments } from './wrap-comments.js';

/** Each option is `{ selector, message }`. */
const noRestrictedSyntax = {
  meta: { schema: { type: 'array' } },
  create: (context) =>
    Object.fromEntries(
      context.options.map(({ selector, message }) => [selector, (node) => context.report({ node, message })]),
    ),
};

/**
 * Each option is `{ regex, message }`. Oxlint's own rule has no lookahead, which a list of allowed imports
 * needs.
 */
const noRestrictedImports = {
  meta: { schema: { type: 'array' } },
  create: (context) => ({
    'ImportDeclaration, ExportAllDeclaration, ExportNamedDeclaration[source]': ({ source }) => {
      for (const { regex, message } of context.options) {
        if (new RegExp(regex, 'iu').test(source.value)) context.report({ node: source, message });
      }
    },
  }),
};

export default {
  meta: { name: 'tidemark' },
  rules: {
    'no-restricted-syntax': noRestrictedSyntax,
    'no-restricted-imports': noRestrictedImports,
    'wrap-comments': wrapComments,
  },
};
