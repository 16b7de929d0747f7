// Converts Markdown to elements. Marked only parses it, so HTML in a page stays text.
/** @import { MarkedToken, Token } from 'marked' */
/** @import { Child } from './dom.js' */
import { h } from './dom.js';
import { Lexer } from './third-party/marked.js';

/** @type {Record<string, string>} */
const entities = { '&lt;': '<', '&gt;': '>', '&amp;': '&', '&quot;': '"', '&nbsp;': '\u00a0', '&#124;': '|' };

/**
 * @param {string} text
 * @param {(href: string) => string | undefined} resolve Returns the URL of a relative link, if it has one.
 * @returns {Child}
 */
export function markdown(text, resolve) {
  /** @param {Token[]} tokens @returns {Child} */
  const all = (tokens) => tokens.map((token) => one(/** @type {MarkedToken} */ (token)));
  /** @param {MarkedToken} t @returns {Child} */
  const one = (t) => {
    switch (t.type) {
      case 'heading': return h(t.depth === 1 ? 'h1' : t.depth === 2 ? 'h2' : 'h3', null, all(t.tokens));
      case 'paragraph': return h('p', null, all(t.tokens));
      case 'blockquote': return h('blockquote', null, all(t.tokens));
      case 'strong': case 'em': case 'del': return h(t.type, null, all(t.tokens));
      case 'code': return h('pre', { tabindex: 0 }, h('code', null, t.text));
      case 'codespan': return h('code', null, t.text);
      case 'list': return h(t.ordered ? 'ol' : 'ul', { start: t.start || null }, t.items.map((item) => h('li', null, all(item.tokens))));
      case 'table': return h('div', { class: 'table', tabindex: 0 }, h('table', null,
        h('thead', null, h('tr', null, t.header.map((cell) => h('th', { scope: 'col' }, all(cell.tokens))))),
        h('tbody', null, t.rows.map((row) => h('tr', null, row.map((cell) => h('td', null, all(cell.tokens))))))));
      case 'link': {
        const external = t.href.startsWith('https://') && t.raw.startsWith('['), href = external ? t.href : resolve(t.href);
        return href ? h('a', { class: 'link', href, target: external ? '_blank' : null, rel: external ? 'noreferrer' : null }, all(t.tokens)) : all(t.tokens);
      }
      case 'text': return t.tokens ? all(t.tokens) : t.text.replace(/&#?\w+;/g, (entity) => entities[entity] ?? entity);
      case 'escape': return t.text;
      case 'html': return t.raw === '<br>' ? h('br') : t.raw.startsWith('<!--') ? null : t.raw;
      case 'br': case 'hr': return h(t.type);
      case 'image': case 'space': case 'def': return null;
      default: return t.raw;
    }
  };
  return all(Lexer.lex(text));
}
