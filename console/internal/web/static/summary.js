// The figures and tabs at the top of the page of a topic, group or broker.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
import { h } from './dom.js';
import { link } from './page.js';

/** @param {string} name @param {Child} value @param {Child} detail */
export const figure = (name, value, detail) => h('div', { class: 'card stat' }, h('h2', null, name), h('b', null, value, ' ', h('i', { class: 'wrap' }, detail)));

/**
 * Creates a row of tabs, followed by the content of the tab that the URL selects. The first is the default.
 * @param {Context} c
 * @param {string} page The page's path segment, which is followed by a name and the tab.
 * @param {string} label
 * @param {Record<string, [Child, () => Child, string?]>} all The title and the content of each tab, and the permission that it needs.
 * @returns {Child}
 */
export function tabs(c, page, label, all) {
  const [name, tab] = c.parts, offered = Object.entries(all).filter(([id, [, , needs]]) => id === tab || !needs || c.may(needs));
  const current = Object.hasOwn(all, tab) ? tab : offered[0][0];
  return [
    h('nav', { class: 'tabs', 'aria-label': label }, offered.map(([id, [title]]) => (
      h('a', { href: link(c, page, name, id), 'aria-current': id === current ? 'page' : null }, title)))),
    all[current][1](),
  ];
}
