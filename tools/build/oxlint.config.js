// The lint configuration of the whole repository: the rules of ESLint's `recommended` and typescript-eslint's
// `strictTypeChecked` presets, and our own. The import rules are generated from layers.js.
import { folderOf, layers, packagesAbove } from './layers.js';
import comments from './oxlint.comments.js';

const packages = Object.keys(layers);
const GLOBALS = ['AbortController', 'AbortSignal', 'URL', 'URLSearchParams', 'console', 'fetch', 'process'];
const errors = (names) => Object.fromEntries(names.map((name) => [name, 'error']));

/** The rules of `recommended` that are not in Oxlint's category `correctness`. */
const recommended = errors([
  'no-case-declarations',
  'no-empty',
  'no-fallthrough',
  'no-prototype-builtins',
  'no-regex-spaces',
  'no-unexpected-multiline',
  'no-useless-assignment',
  'preserve-caught-error',
]);

/** The rules of `strictTypeChecked` that are not in that category. */
const strictTypeChecked = {
  ...errors([
    'no-array-constructor',
    'no-useless-constructor',
    'no-var',
    'prefer-const',
    'prefer-rest-params',
    'prefer-spread',
    'typescript/no-deprecated',
    'typescript/no-dynamic-delete',
    'typescript/no-empty-object-type',
    'typescript/no-explicit-any',
    'typescript/no-extraneous-class',
    'typescript/no-generated-empty-object-type',
    'typescript/no-invalid-void-type',
    'typescript/no-misused-promises',
    'typescript/no-mixed-enums',
    'typescript/no-namespace',
    'typescript/no-non-null-asserted-nullish-coalescing',
    'typescript/no-require-imports',
    'typescript/no-unnecessary-boolean-literal-compare',
    'typescript/no-unnecessary-condition',
    'typescript/no-unnecessary-template-expression',
    'typescript/no-unnecessary-type-arguments',
    'typescript/no-unnecessary-type-assertion',
    'typescript/no-unnecessary-type-constraint',
    'typescript/no-unnecessary-type-conversion',
    'typescript/no-unnecessary-type-parameters',
    'typescript/no-unsafe-argument',
    'typescript/no-unsafe-assignment',
    'typescript/no-unsafe-call',
    'typescript/no-unsafe-class-instance-assignment',
    'typescript/no-unsafe-enum-assignment',
    'typescript/no-unsafe-enum-comparison',
    'typescript/no-unsafe-function-type',
    'typescript/no-unsafe-member-access',
    'typescript/no-unsafe-return',
    'typescript/only-throw-error',
    'typescript/prefer-promise-reject-errors',
    'typescript/prefer-reduce-type-parameter',
    'typescript/prefer-return-this-type',
    'typescript/related-getter-setter-pairs',
    'typescript/require-await',
    'typescript/unified-signatures',
    'typescript/use-unknown-in-catch-callback-variable',
  ]),
  'typescript/ban-ts-comment': ['error', { minimumDescriptionLength: 10 }],
  'typescript/restrict-plus-operands': [
    'error',
    {
      allowAny: false,
      allowBoolean: false,
      allowNullish: false,
      allowNumberAndString: false,
      allowRegExp: false,
    },
  ],
  'typescript/return-await': ['error', 'error-handling-correctness-only'],
};

/** The import restrictions for a package's `src/`. */
function importRule(name) {
  const { kind, imports, libraries } = layers[name];
  const escape = (text) => text.replace(/[/.]/g, '\\$&');
  const own = packages.filter((other) => !imports.includes(other));
  const patterns = [
    {
      regex: `^@tidemark/(${packagesAbove(name).join('|')})(/|$)`,
      message: `${name} may not import from a higher folder (packages/README.md). Move the shared code down.`,
    },
    {
      regex: `^@tidemark/(${own.join('|')})(/|$)`,
      message: `${name} may import only: ${imports.join(', ') || 'nothing'} (tools/build/layers.js).`,
    },
    {
      regex: '^@tidemark/(?!client/(admin|exact-json|internal|testing)$)[^/]+/',
      message: 'No deep imports: use an entry point of the package.',
    },
    { regex: '^(\\.\\./)+[^.]*/(src|dist)/', message: 'No imports across packages by path.' },
  ];
  const allowed = ['\\.', '@tidemark/', ...libraries.map((library) => `${escape(library)}(/|$)`)];
  if (kind === 'edge' || kind === 'dev') allowed.push('node:');
  patterns.push({
    regex: `^(?!${allowed.join('|')})`,
    message: `${name} (${kind}) may use only these libraries: ${libraries.join(', ') || 'none'}.`,
  });
  return patterns;
}

/** Keeps a folder of a package from importing the modules that build on it. */
function folderRule(name, folder, above) {
  const upward = {
    regex: `^\\.\\./(${above.join('|')})[/.]`,
    message: `${folder}/ may not import what builds on it (${folderOf(name)}/README.md).`,
  };
  return {
    files: [`**/${folderOf(name)}/src/${folder}/*.ts`],
    rules: { 'tidemark/no-restricted-imports': ['error', ...importRule(name), upward] },
  };
}

/** The folders of the package `log`, from the top down. */
const LOG_FOLDERS = [
  'recovery',
  'retention',
  'compaction',
  'append',
  'read',
  'search',
  'journal',
  'producer',
  'segment',
  'indexes',
  'offload',
  'disk',
];

const noWorld = [
  { object: 'Date', property: 'now', message: 'Time arrives as an argument or through the Clock port.' },
  { object: 'Math', property: 'random', message: 'Random numbers come from the Prng port.' },
  {
    object: 'performance',
    property: 'now',
    message: 'Time arrives as an argument or through the Clock port.',
  },
];
const noDate = {
  selector: "NewExpression[callee.name='Date'][arguments.length=0]",
  message: 'Time arrives as an argument or through the Clock port.',
};
const noPromises = [
  { selector: ':function[async=true]', message: 'PURE packages are synchronous.' },
  { selector: 'AwaitExpression', message: 'PURE packages are synchronous.' },
  { selector: "NewExpression[callee.name='Promise']", message: 'PURE packages are synchronous.' },
];

const restrictedEverywhere = [
  { selector: 'TSEnumDeclaration', message: 'Use a union or a const object.' },
  {
    selector: 'SpreadElement > ObjectExpression',
    message: 'List the properties instead of spreading a literal.',
  },
  {
    selector:
      'CallExpression[callee.object.name="AbortSignal"][callee.property.name="any"] CallExpression[callee.property.name="timeout"]',
    message: 'Node 20 collects this timeout as garbage, so it never fires. Keep a reference to it.',
  },
  {
    selector: 'CallExpression[callee.property.name="resetAndDestroy"]',
    message: 'This can keep the process from exiting. Use `resetConnection` from the launcher.',
  },
];

export default {
  options: { typeAware: true, denyWarnings: true, reportUnusedDisableDirectives: 'error' },
  plugins: ['import', 'typescript'],
  jsPlugins: ['./lint-plugin.js'],
  categories: { correctness: 'error' },
  rules: {
    ...recommended,
    ...comments.rules,
    'import/no-cycle': ['error', { ignoreTypes: false }],
    // Not in the presets. Tests sort only to compare two lists.
    'typescript/require-array-sort-compare': 'off',
  },
  overrides: [
    {
      files: ['**/*.js'],
      globals: Object.fromEntries(GLOBALS.map((name) => [name, 'readonly'])),
      rules: {
        ...errors(['no-redeclare', 'no-undef']),
        // These files have no checked types.
        'typescript/await-thenable': 'off',
        'typescript/restrict-template-expressions': 'off',
      },
    },
    { files: ['**/.vitepress/theme/*.js'], env: { browser: true } },
    {
      files: ['**/*.{ts,cts,tsx}'],
      rules: {
        ...strictTypeChecked,
        'typescript/switch-exhaustiveness-check': 'error',
        'typescript/consistent-type-imports': 'error',
        'typescript/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
        'typescript/no-confusing-void-expression': ['error', { ignoreArrowShorthand: true }],
        'no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
        'no-restricted-exports': ['error', { restrictDefaultExports: { direct: true } }],
        'max-lines': ['error', { max: 600, skipBlankLines: true, skipComments: true }],
        'max-lines-per-function': ['error', { max: 110, skipBlankLines: true, skipComments: true }],
        'tidemark/no-restricted-syntax': ['error', ...restrictedEverywhere],
      },
    },
    ...packages.map((name) => {
      const { kind } = layers[name];
      const rules = { 'tidemark/no-restricted-imports': ['error', ...importRule(name)] };
      if (kind === 'pure' || kind === 'ports') {
        rules['no-restricted-properties'] = ['error', ...noWorld];
        rules['tidemark/no-restricted-syntax'] = [
          'error',
          ...restrictedEverywhere,
          noDate,
          ...(kind === 'pure' ? noPromises : []),
        ];
        rules['no-restricted-globals'] = [
          'error',
          'setTimeout',
          'setInterval',
          'setImmediate',
          'process',
          'Buffer',
          'fetch',
        ];
      }
      return { files: [`**/${folderOf(name)}/src/**/*.{ts,tsx}`], rules };
    }),
    folderRule('client', 'admin', ['jobs', 'admin-client', 'connect']),
    folderRule('client', 'jobs', ['admin-client', 'connect']),
    ...LOG_FOLDERS.slice(1).map((folder, at) => folderRule('log', folder, LOG_FOLDERS.slice(0, at + 1))),
    {
      files: ['**/test/**/*.ts', '**/tools/{build,chaos,release}/**/*.ts'],
      rules: {
        'max-lines': ['error', { max: 900, skipBlankLines: true, skipComments: true }],
        'max-lines-per-function': 'off',
        'no-unused-expressions': 'off',
        'typescript/no-unsafe-assignment': 'off',
      },
    },
  ],
};
