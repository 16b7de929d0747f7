// Links from other pages to the manual.
/** @import { Context } from './page.js' */
import { link } from './address.js';
import { query } from './api.js';
import { h } from './dom.js';

/** @param {Context} c @param {string} topic @param {string} [section] */
export const manualUrl = (c, topic, section) => link(c, 'manual', ...topic.split('/')) + query({ section });

/**
 * Creates a link for a form. It opens another tab, so that the form keeps its input.
 * @param {Context} c @param {string} text @param {string} topic @param {string} [section]
 */
export const manualLink = (c, text, topic, section) => h('a', { class: 'link', href: manualUrl(c, topic, section), target: '_blank' }, text);
