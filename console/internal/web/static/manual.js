// The Manual page: the pages that the binary embeds, and their search.
/** @import { Context } from './page.js' */
import { base } from './address.js';
import { query } from './api.js';
import { h, render } from './dom.js';
import { manualUrl } from './manual-link.js';
import { markdown } from './markdown.js';
import { empty, errorView, link, poll, updateQuery } from './page.js';

/** @typedef {{topic: string, section?: string}} Target */
/** @typedef {{topic: string, sections: {level: number, heading: string, anchor: string, markdown: string}[], links: Record<string, Target | undefined>}} Page */
/** @typedef {Target & {title: string, heading: string, excerpt: string}} Hit */

const searchDelayMs = 150;

const styled = new Promise((done) => document.head.append(h('link', { rel: 'stylesheet', href: base + 'manual.css', onload: done, onerror: done })));

/** @param {Context} c */
export function show(c) {
  const load = () => styled.then(() => c.get('/manual' + query({ topic: c.parts.join('/') || 'manual' })));
  const { box } = poll(c, load, (/** @type {Page} */ page) => article(c, page), 0);
  const results = h('div', { class: 'manual-hits', 'aria-live': 'polite' });
  const input = h('input', { type: 'search', placeholder: 'Search the manual', 'aria-label': 'Search the manual', value: c.query.get('q') ?? '' });
  const search = async () => {
    const q = input.value.trim();
    if (c.signal.aborted) return;
    updateQuery({ q });
    box.hidden = q !== '';
    if (!q) return render(results);
    try {
      /** @type {{hits: Hit[]}} */
      const { hits } = await c.get('/manual/search' + query({ q }));
      if (q === input.value.trim()) render(results, hits.length ? hits.map((hit) => result(c, hit)) : empty(`The manual has nothing about “${q}”.`));
    } catch (err) {
      render(results, errorView(err, search));
    }
  };
  let timer = 0;
  input.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(search, searchDelayMs);
  });
  if (input.value) search();
  return [h('div', { class: 'tools manual-tools' }, input, c.parts.length ? h('a', { class: 'link', href: link(c, 'manual') }, 'All pages') : null), results, box];
}

/** @param {Context} c @param {Hit} hit */
const result = (c, hit) => h('div', { class: 'card' },
  h('a', { class: 'link', href: manualUrl(c, hit.topic, hit.section) }, hit.heading), hit.title === hit.heading ? null : h('small', null, ` in ${hit.title}`),
  h('p', { class: 'muted wrap' }, hit.excerpt));

/** @param {Context} c @param {Page} page */
function article(c, { topic, sections, links }) {
  c.title(sections[0].heading);
  /** @param {string} href */
  const resolve = (href) => {
    const to = Object.hasOwn(links, href) ? links[href] : undefined;
    return to && manualUrl(c, to.topic, to.section);
  };
  requestAnimationFrame(() => document.getElementById(`section-${c.query.get('section')}`)?.scrollIntoView());
  return h('div', { class: 'manual-page' },
    h('article', null, sections.map((s) => h('section', { id: `section-${s.anchor}` }, markdown(s.markdown, resolve)))),
    h('nav', { 'aria-label': 'On this page' }, sections.filter((s) => s.level === 2).map((s) => h('a', { href: manualUrl(c, topic, s.anchor) }, s.heading))));
}
