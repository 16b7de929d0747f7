// ESLint configuration for all JavaScript in the repository. Paths are relative to the
// repository root, from which tools/js/lint runs ESLint.
import { createRequire } from 'node:module';

// The lint script installs the packages in bin/.js.
const require = createRequire(new URL('../../bin/.js/', import.meta.url));
const js = require('@eslint/js');
const globals = require('globals');

const browserFiles = ['console/internal/web/static/**', 'sim/internal/timeline/*.js', '**/*.html/*.js'];

// Extracts the inline scripts of an HTML file. Leading newlines preserve the line numbers.
export const inlineScripts = {
  preprocess: (html) => [...html.matchAll(/<script>(.*?)<\/script>/gs)].map((match) => ({
    filename: 'script.js',
    text: html.slice(0, match.index).replace(/[^\n]/g, '') + match[1],
  })),
  postprocess: (messages) => messages.flat(),
};

export default [
  js.configs.recommended,
  { files: ['**/*.html'], processor: inlineScripts },
  { rules: { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': ['error', { destructuring: 'all' }] } },
  { files: browserFiles, languageOptions: { globals: globals.browser } },
  { ignores: browserFiles, languageOptions: { globals: globals.node } },
];
