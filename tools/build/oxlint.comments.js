// The lint configuration of `make format`. It has only the rule that wraps comments, so that it needs no
// build and its fixes change no code.
import { readFileSync } from 'node:fs';

const { printWidth } = JSON.parse(readFileSync(new URL('../../.oxfmtrc.json', import.meta.url), 'utf8'));

export default {
  jsPlugins: ['./lint-plugin.js'],
  categories: { correctness: 'off' },
  rules: { 'tidemark/wrap-comments': ['error', printWidth] },
};
