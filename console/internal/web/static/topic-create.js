// The dialog that creates a topic.
/** @import { Context } from './page.js' */
import { ApiError, query } from './api.js';
import { unitHint } from './configs.js';
import { button, dialog, errorMessage, field, form, h, render, select } from './dom.js';
import { manualLink } from './manual-link.js';
import { link, navigate } from './page.js';

/** @typedef {{partitions: number, replicas: number, configs: Record<string, string | undefined>}} Defaults */

const lookupDelayMs = 300;
const retentionChoices = ['1 hour', '1 day', '7 days', '30 days', 'unlimited'];

/** @param {string | number | undefined} value A negative number is unknown. */
const defaultText = (value) => (value === undefined || value === -1 ? 'Cluster default' : `${value || 'Empty'} (default)`);

/** @param {Context} c */
export function createTopic(c) {
  dialog('Create topic', (close) => {
    const name = h('input', { required: true, autofocus: true, maxlength: 249, pattern: '[a-zA-Z0-9._\\-]+', title: 'Letters, digits, periods, hyphens and underscores' });
    const partitions = h('input', { type: 'number', min: 1 }), replicas = h('input', { type: 'number', min: 1 });
    const retention = h('input', { list: 'retention-choices', autocomplete: 'off' });
    const cleanup = select([['', ''], ['delete', 'delete'], ['compact', 'compact'], ['compact,delete', 'compact and delete']]);
    const others = otherProperties(), obstacle = h('small', { class: 'error', 'aria-live': 'polite' });
    /** @param {Defaults} defaults */
    const showDefaults = (defaults) => {
      partitions.placeholder = defaultText(defaults.partitions);
      replicas.placeholder = defaultText(defaults.replicas);
      retention.placeholder = defaultText(defaults.configs['retention.ms']);
      cleanup.options[0].text = defaultText(defaults.configs['cleanup.policy']);
      others.setDefaults(defaults.configs);
    };
    let timer = 0;
    const lookUp = async () => {
      const typed = name.validity.valid ? name.value : '';
      try {
        showDefaults(await c.get('/topic-defaults' + query({ name: typed })));
      } catch (err) { // Other errors may concern only the defaults, and submitting the form reports them.
        if (!typed || typed !== name.value || !(err instanceof ApiError)) return;
        render(obstacle, err.status === 403 ? 'You may not create a topic with this name.' : err.status === 409 && errorMessage(err));
      }
    };
    name.addEventListener('input', () => {
      render(obstacle);
      clearTimeout(timer);
      timer = setTimeout(() => name.checkVisibility() && lookUp(), lookupDelayMs);
    });
    showDefaults({ partitions: -1, replicas: -1, configs: {} });
    lookUp();
    return form('Create', [
      h('div', null, field('Name', name), obstacle),
      h('div', { class: 'field-pairs' },
        field('Partitions', partitions, 'Limits how many consumers of a group work in parallel. You can add partitions later, but not remove them.'),
        field('Replication factor', replicas, 'The number of brokers that store each partition.'),
        field('Retention', retention, 'For example 12h, 30 days or unlimited.'), field('Cleanup policy', cleanup, 'Compaction keeps the latest value of each key.')),
      h('datalist', { id: 'retention-choices' }, retentionChoices.map((value) => h('option', { value }))),
      others.element, h('small', null, manualLink(c, 'Manual: configuration', 'reference/configuration')),
    ], async () => {
      if (/^\s*\d+\s*$/.test(retention.value)) throw new Error(`The retention needs a unit, as in “${retention.value.trim()} days”.`);
      const entries = [['retention.ms', retention.value.trim()], ['cleanup.policy', cleanup.value]].filter(([, value]) => value).concat(others.entries());
      const repeated = entries.find(([key], i) => entries.findIndex(([other]) => other === key) < i);
      if (repeated) throw new Error(`The property ${repeated[0]} is set twice.`);
      clearTimeout(timer);
      await c.send('POST', '/topics', { name: name.value, partitions: Number(partitions.value), replicas: Number(replicas.value), settings: Object.fromEntries(entries) });
      close();
      navigate(link(c, 'topics', name.value));
    }, button('Cancel', close));
  });
}

/** Creates the rows in which the user enters further properties. */
function otherProperties() {
  /** @type {Map<string, string | undefined>} */
  let defaults = new Map();
  /** @type {Set<{key: HTMLInputElement, value: HTMLInputElement}>} */
  const rows = new Set();
  const names = h('datalist', { id: 'topic-properties' });
  const add = button('Add property', () => {
    const key = h('input', { required: true, list: names.id, autocomplete: 'off', class: 'mono', placeholder: 'Property', 'aria-label': 'Property' });
    const value = h('input', { required: true, class: 'mono', placeholder: 'Value', 'aria-label': 'Value' }), hint = h('small'), row = { key, value };
    key.addEventListener('input', () => {
      value.placeholder = defaults.has(key.value) ? defaultText(defaults.get(key.value)) : 'Value';
      render(hint, unitHint(key.value));
    });
    const element = h('div', { class: 'property-row' }, key, value, button('×', () => {
      rows.delete(row);
      element.remove();
      add.focus();
    }, { 'aria-label': 'Remove property' }), hint);
    rows.add(row);
    add.before(element);
    key.focus();
  });
  return {
    element: h('div', { class: 'property-rows' }, names, add),
    entries: () => [...rows].map(({ key, value }) => [key.value.trim(), value.value.trim()]),
    /** @param {Defaults['configs']} configs */
    setDefaults(configs) {
      defaults = new Map(Object.entries(configs));
      render(names, [...defaults.keys()].map((value) => h('option', { value })));
    },
  };
}
