// The note that names the brokers that are down, above each page.
/** @import { Context } from './page.js' */
import { h, render } from './dom.js';
import { link, poll } from './page.js';

const pollMs = 3000;

/** @param {Context} c */
export function outageNote(c) {
  const box = h('div', { class: 'outage' });
  /** @param {{text: string}} outage */
  const view = ({ text }) => void render(box, text ? h('p', { class: 'note bad wrap', role: 'status' },
    h('b', null, text), ' This page shows what the other brokers know. ',
    c.may('cluster:describe') && h('a', { class: 'link', href: link(c, 'overview') }, 'See the findings')) : null);
  poll(c, () => c.get('/outage'), view, pollMs, () => null); // The page's own requests report a failure.
  return box;
}
