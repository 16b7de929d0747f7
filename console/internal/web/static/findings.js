// The findings of the health checks, grouped by check.
/** @import { Context } from './page.js' */
/** @import { Issue } from './types.js' */
import { button, h, toast } from './dom.js';
import { manualUrl } from './manual-link.js';
import { link } from './page.js';

const severities = { bad: 'Broken', unknown: 'Unknown', warn: 'Warning', good: 'Healthy' };

/** The number of causes that a folded group shows. */
const causesShownMax = 3;

/** @type {Set<string>} The checks that the user has unfolded. Polling replaces their elements. */
const unfolded = new Set();

/**
 * Shows the findings. With several checks, each takes one line until the user opens it, so the charts stay in view.
 * @param {Context} c @param {Issue[]} issues
 */
export function findings(c, issues) {
  const groups = [...new Set(issues.map((issue) => issue.check))]
    .map((check) => issues.filter((issue) => issue.check === check));
  if (groups.length < 2) return groups.map((list) => group(c, list));
  return h('div', { class: 'card finding-list' }, groups.map((list) => {
    const [first] = list, key = 'line ' + first.check;
    const ontoggle = () => void unfolded[details.open ? 'add' : 'delete'](key);
    /** @type {HTMLDetailsElement} */
    const details = h('details', { open: unfolded.has(key), ontoggle },
      h('summary', null, h('b', { class: first.level }, severities[first.level], ': '), first.text,
        list.length > 1 ? h('small', { class: 'nowrap' }, ` and ${list.length - 1} more`) : null),
      group(c, list));
    return details;
  }));
}

/**
 * Shows the findings of one check, and their common remedy once.
 * @param {Context} c @param {Issue[]} issues
 */
function group(c, issues) {
  const [first] = issues, [file, section] = first.manual.split('#');
  const details = h('details', { open: unfolded.has(first.check), ontoggle: () => unfolded[details.open ? 'add' : 'delete'](first.check) },
    h('summary', null, `Show all ${issues.length} findings with their commands`),
    issues.map((issue) => h('div', { class: 'finding' }, h('p', null, cause(c, issue)), detail(issue), issue.remedy === first.remedy ? null : h('p', null, issue.remedy), command(issue))));
  return h('div', { class: 'note finding ' + first.level },
    issues.slice(0, causesShownMax).map((issue) => h('p', null, h('b', null, severities[issue.level], ': '), cause(c, issue))),
    detail(first), h('p', null, first.remedy), issues.length > 1 ? details : command(first),
    h('p', { class: 'manual' }, `Check ${first.check} · `,
      h('a', { class: 'link', href: manualUrl(c, file.replace(/^docs\/(how-to\/(\.\.\/)?)?|\.md$/g, ''), section) }, 'Read the manual')));
}

/** @param {Context} c @param {Issue} issue */
const cause = (c, issue) => [issue.text, ' ', issue.page ? h('a', { class: 'link', href: issueLink(c, issue) }, 'View details') : null];

/** @param {Issue} issue */
const detail = (issue) => (issue.detail ? h('p', { class: 'mono' }, issue.detail) : null);

/** @param {Issue} issue */
function command(issue) {
  const copy = () => navigator.clipboard.writeText(issue.command).then(() => toast('Copied to the clipboard.'), () => toast('The browser denied access to the clipboard.'));
  return h('div', { class: 'command' }, h('code', null, issue.command), window.isSecureContext ? button('Copy', copy) : null);
}

/**
 * Returns the URL of the topic, group, connector or list that an issue is about.
 * @param {Context} c @param {Issue} issue
 */
const issueLink = (c, { page, name }) => (name && ['topic', 'group', 'connector'].includes(page) ? link(c, page + 's', name) : link(c, page));
