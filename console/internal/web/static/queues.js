// The list of queues, which are share groups.
/** @import { Context } from './page.js' */
/** @import { GroupList } from './types.js' */
import { sparkline } from './charts.js';
import { h } from './dom.js';
import { number, rate } from './format.js';
import { lagBadge, showGroup } from './groups.js';
import { empty, link, list, pager, table } from './page.js';

/** @param {Context} c */
export function show(c) {
  if (c.parts.length) return showGroup(c, 'queues');
  const { box, filter } = list(c, '/queues', (/** @type {GroupList} */ data, state) => {
    if (!data.total && state.filter) return empty(`No queues match “${state.filter}”.`);
    if (!data.total) return empty('No queues yet. A share group appears when its first consumer joins.', h('code', null, 'moldau consume TOPIC --share --group NAME'));
    return [table([
      { text: 'Share group', sort: 'name' }, { text: 'State', class: 'hide-s' }, { text: 'Members', class: 'num hide-s', sort: 'members' },
      { text: 'In flight', class: 'num' }, { text: 'Lag (messages)', class: 'num', sort: 'lag' }, { text: 'Lag (time)', class: 'num hide-s', sort: 'behind' },
      { text: 'Consume rate', class: 'num hide-s' }, { text: 'Lag, last hour', class: 'hide-s' },
    ], data.groups.map((g) => [
      h('a', { href: link(c, 'queues', g.name) }, h('b', null, g.name)),
      g.error ? h('span', { class: 'tag bad' }, g.error) : g.state,
      ...(data.counting ? ['…', '…', '…', '…'] : [number(g.members), number(g.inFlight?.acquired ?? -1), number(g.lag), lagBadge(g)]),
      rate(g.rate) + '/s',
      sparkline(g.line, 'accent', data.groups),
    ]), { ...state, label: 'Queues' }), pager(state.from, data.groups.length, data.total, state.seek)];
  });
  return [h('div', { class: 'page' }, h('h1', null, 'Queues'), h('div', { class: 'actions' }, filter)), box];
}
