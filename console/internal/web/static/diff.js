// A line-based diff view.
/** @import { Child } from './dom.js' */
import { h } from './dom.js';

const contextLines = 4; // The number of unchanged lines shown before and after a change.

/**
 * Shows the differences between two texts. Long unchanged sections are collapsed.
 * @param {string} a
 * @param {string} b
 * @param {(text: string) => Child} highlight Shows unchanged lines.
 */
export function diff(a, b, highlight) {
  const pre = h('pre', { class: 'json card diff', tabindex: 0 });
  const lines = compare(a.split('\n'), b.split('\n'));
  const near = lines.map(() => false);
  lines.forEach(([mark], i) => {
    if (mark !== ' ') near.fill(true, Math.max(i - contextLines, 0), i + contextLines + 1);
  });
  for (let i = 0; i < lines.length;) {
    let end = i;
    while (end < lines.length && !near[end]) end++;
    if (end - i > 3) {
      const hidden = lines.slice(i, end).map(([, text]) => `  ${text}\n`).join('');
      pre.append(h('details', null, h('summary', null, `${end - i} unchanged lines`), highlight(hidden)));
      i = end;
      continue;
    }
    const [mark, text] = lines[i++];
    pre.append(mark === ' ' ? h('span', null, highlight(`  ${text}\n`)) : h(mark === '+' ? 'ins' : 'del', null, `${mark} ${text}\n`));
  }
  return pre;
}

/**
 * Merges two lists of lines and marks each line as removed (-), added (+) or unchanged (a space).
 * @param {string[]} x
 * @param {string[]} y
 * @returns {[string, string][]}
 */
function compare(x, y) {
  /** @type {[string, string][]} */
  const out = [];
  let from = 0, suffix = 0;
  while (from < x.length && from < y.length && x[from] === y[from]) out.push([' ', x[from++]]);
  while (suffix < x.length - from && suffix < y.length - from && x[x.length - 1 - suffix] === y[y.length - 1 - suffix]) suffix++;
  const tail = x.slice(x.length - suffix);
  x = x.slice(from, x.length - suffix);
  y = y.slice(from, y.length - suffix);
  if (x.length * y.length > 4e6) { // Too large to compute the longest common subsequence.
    out.push(...x.map((t) => /** @type {[string, string]} */ (['-', t])), ...y.map((t) => /** @type {[string, string]} */ (['+', t])));
  } else {
    const lcs = Array.from({ length: x.length + 1 }, () => new Uint32Array(y.length + 1));
    for (let i = x.length - 1; i >= 0; i--) for (let j = y.length - 1; j >= 0; j--) lcs[i][j] = x[i] === y[j] ? lcs[i + 1][j + 1] + 1 : Math.max(lcs[i + 1][j], lcs[i][j + 1]);
    for (let i = 0, j = 0; i < x.length || j < y.length;) {
      if (i < x.length && j < y.length && x[i] === y[j]) {
        out.push([' ', x[i++]]);
        j++;
      } else if (j >= y.length || (i < x.length && lcs[i + 1][j] >= lcs[i][j + 1])) out.push(['-', x[i++]]);
      else out.push(['+', y[j++]]);
    }
  }
  return out.concat(tail.map((t) => [' ', t]));
}
