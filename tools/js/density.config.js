// ESLint configuration for the density check. Old code breaks these rules, so tools/density filters the findings.
// tools/density/golang.go has the same limits for Go.
import { inlineScripts } from './eslint.config.js';

const termsMax = 4;

/** @typedef {import('eslint').Rule.Node} Node */

/** @type {import('eslint').Rule.RuleModule} */
const maxTerms = {
  create(context) {
    /** @type {Set<Node>} */
    const counted = new Set();

    /**
     * Returns the number of operands that && and || join, also within parentheses and negations.
     * @param {Node} node
     * @returns {number}
     */
    function countTerms(node) {
      if (node.type === 'UnaryExpression' && node.operator === '!') return countTerms(node.argument);
      if (node.type !== 'LogicalExpression' || node.operator === '??') return 1;
      counted.add(node);
      return countTerms(node.left) + countTerms(node.right);
    }

    return {
      LogicalExpression(node) {
        if (!counted.has(node) && countTerms(node) > termsMax) context.report({ node, message: 'too many terms' });
      },
    };
  },
};

export default [
  { files: ['**/*.html'], processor: inlineScripts },
  {
    plugins: { moldau: { rules: { 'max-terms': maxTerms } } },
    rules: {
      'max-len': ['error', { code: 120, tabWidth: 4 }],
      'no-mixed-operators': ['error', { groups: [['&&', '||']] }],
      'moldau/max-terms': 'error',
    },
  },
];
