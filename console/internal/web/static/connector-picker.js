// The first step of the dialog that creates a connector: the choice of a plugin.
/** @import { Plugin } from './types.js' */
import { capitalize, pluginTitle } from './connector-names.js';
import { h, render } from './dom.js';

const directions = { source: 'Sources copy data into topics', sink: 'Sinks copy data out of topics' };

/** @param {Plugin} plugin */
export const describePlugin = (plugin) => [h('b', null, `${pluginTitle(plugin)} ${plugin.type}`), h('small', null, capitalize(plugin.about ?? plugin.class))];

/** @param {Plugin[]} plugins @param {(plugin: Plugin) => void} choose */
export function pluginPicker(plugins, choose) {
  const list = h('div'), sorted = plugins.toSorted((a, b) => pluginTitle(a).localeCompare(pluginTitle(b)));
  const update = () => {
    const wanted = filter.value.toLowerCase().split(/\s+/);
    const matches = sorted.filter((p) => wanted.every((word) => [pluginTitle(p), p.type, p.class, p.about, p.also].join().toLowerCase().includes(word)));
    const sections = Object.entries(directions).flatMap(([type, title]) => {
      const cards = matches.filter((p) => p.type === type).map((p) => h('button', { type: 'button', title: p.class, onclick: () => choose(p) }, describePlugin(p)));
      return cards.length ? [h('h2', null, title), h('div', { class: 'plugins' }, cards)] : [];
    });
    render(list, sections.length ? sections : h('p', { class: 'empty' }, 'No connector matches.'));
  };
  const filter = h('input', { type: 'search', autofocus: true, 'aria-label': 'Find a connector', placeholder: 'Find a connector', oninput: update });
  filter.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter') return;
    event.preventDefault(); // Enter would submit the form.
    list.querySelector('button')?.click();
  });
  update();
  return h('div', { class: 'plugin-picker' }, filter, list);
}
