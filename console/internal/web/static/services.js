// The Services page, and the page of one instance of a service.
/** @import { Context } from './page.js' */
/** @import { Process } from './performance.js' */
import { h } from './dom.js';
import { bytes, duration } from './format.js';
import { empty, link, poll, table } from './page.js';
import { cpu, performanceCharts, processLink, serviceName } from './performance.js';
import { figure } from './summary.js';

const states = {
  ready: ['good', 'Ready'], unready: ['warn', 'Not ready'], down: ['bad', 'Down'], stopped: ['unknown', 'Stopped'],
  unreachable: ['bad', 'Unreachable'],
};

/** @param {Process} p */
const state = (p) => h('span', { class: 'nowrap' }, h('span', { class: 'dot ' + states[p.state][0] }), ' ', states[p.state][1]);

/** @param {Process} p */
const uptime = (p) => (p.startMs && (p.state === 'ready' || p.state === 'unready') ? duration(Math.max(Date.now() - p.startMs, 0)) : '');

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showService(c, c.parts[0]);
  const { box } = poll(c, () => c.get('/processes'), (/** @type {{processes: Process[]}} */ { processes }) => {
    const services = processes.filter((p) => p.kind !== 'broker');
    if (!services.length) return empty('No service has reported yet. This page requires Moldau brokers.');
    const head = ['Service', 'State', { text: 'Address', class: 'hide-s' }, { text: 'Uptime', class: 'num hide-s' }, { text: 'CPU', class: 'num' }, { text: 'Memory', class: 'num' }, { text: 'Profile', class: 'hide-s' }];
    return table(head, services.map((p) => [
      [h('a', { href: processLink(c, p) }, h('b', null, serviceName(p))), ' ', p.node === undefined ? null : h('small', null, `on node ${p.node}`)],
      [state(p), p.reason ? h('div', { class: 'muted wrap' }, p.reason) : null], h('code', { class: 'wrap' }, p.url), uptime(p), cpu(p.cores), bytes(p.memory),
      p.profiled ? h('a', { class: 'link', href: `${link(c, 'profiles')}?process=${encodeURIComponent(p.id)}` }, 'Flame graph') : h('span', { class: 'muted' }, 'Off'),
    ]), { label: 'Services' });
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Services')), box];
}

/** @param {Context} c @param {string} id */
function showService(c, id) {
  const heading = h('h1', { class: 'long' }, 'Service');
  const { box } = poll(c, () => c.get('/processes'), (/** @type {{processes: Process[]}} */ { processes }) => {
    const p = processes.find((other) => other.id === id);
    if (!p) return h('p', { class: 'note bad' }, 'No service with this ID has reported in the last day.');
    heading.textContent = serviceName(p) + (p.node === undefined ? '' : ` on node ${p.node}`);
    c.title(heading.textContent);
    return h('div', { class: 'grid' },
      figure('State', states[p.state][1], p.reason ?? p.url), figure('Uptime', uptime(p) || '–', 'since the last start'),
      figure('CPU', cpu(p.cores), 'of one core'), figure('Memory', bytes(p.memory), 'resident'));
  });
  return [h('div', { class: 'page' }, heading, h('a', { class: 'link', href: link(c, 'services') }, 'All services')), box, performanceCharts(c, id)];
}
