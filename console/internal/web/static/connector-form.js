// The dialog that creates or edits a connector. The worker validates the configuration as the user types.
/** @import { Context } from './page.js' */
/** @import { ConnectorConfig, Plugin, PropertyDefinition, ValidatedProperty } from './types.js' */
import { isUnconfirmed } from './api.js';
import { Basis } from './conflict.js';
import { converterCheck } from './connector-converters.js';
import { formEditor, isSecret, jsonEditor } from './connector-fields.js';
import { converterChoices } from './connector-names.js';
import { connectorPath, mayResume, startNewConnector } from './connector-offsets.js';
import { describePlugin, pluginPicker } from './connector-picker.js';
import { asyncButton, button, dialog, errorMessage, field, form, h, render } from './dom.js';
import { manualLink } from './manual-link.js';
import { link, navigate } from './page.js';

const CLASS = 'connector.class';
const TYPING_PAUSE_MS = 300;

/** @param {string} plugin */
export const pluginPath = (plugin) => `/connect/connector-plugins/${encodeURIComponent(plugin)}`;

/**
 * Validates a configuration. Without a name, the configuration is incomplete, so the worker checks
 * each value but contacts no server. A partly typed host name or password is therefore never used.
 * @param {Context} c
 * @param {ConnectorConfig} config
 * @param {string} name
 */
async function validate(c, config, name) {
  if (!config[CLASS]) throw new Error('Set connector.class.');
  /** @type {{configs: ValidatedProperty[]}} */
  const { configs } = await c.send('PUT', pluginPath(config[CLASS]) + '/config/validate', { ...config, name: name || undefined });
  const properties = configs.filter((p) => p.definition && p.value);
  const invalid = properties.filter((p) => p.value.errors.length && (name || p.definition.name !== 'name'));
  return { properties, errors: new Map(invalid.map((p) => [p.definition.name, p.value.errors.join(' ')])) };
}

/**
 * Throws a conflict if the configuration of a connector is not the one that the user saw.
 * @param {Context} c @param {string} name @param {Basis} basis
 */
export async function checkConfig(c, name, basis) {
  /** @type {ConnectorConfig} */
  const current = await c.get(connectorPath(name) + '/config');
  const plugin = /** @type {Promise<PropertyDefinition[]>} */ (c.get(pluginPath(current[CLASS]) + '/config'));
  const definitions = await plugin.catch(() => []);
  basis.check('the connector', current, (key) => isSecret(key, definitions));
}

/**
 * Sends only the edited properties. Unlike PUT, PATCH does not create a connector that was deleted.
 * @param {Context} c @param {string} name @param {Basis} basis
 * @param {ConnectorConfig} before @param {ConnectorConfig} after
 */
async function saveConfig(c, name, basis, before, after) {
  const path = connectorPath(name) + '/config';
  const edited = Object.keys({ ...before, ...after }).filter((key) => key !== 'name' && before[key] !== after[key]);
  if (!isUnconfirmed(path)) await checkConfig(c, name, basis);
  await c.send('PATCH', path, Object.fromEntries(edited.map((key) => [key, after[key] ?? null])));
}

/** @param {number} n */
const invalidText = (n) => (n === 1 ? '1 property is invalid.' : `${n} properties are invalid.`);

/** ConfigPane holds the current editor and the result of its latest validation. */
class ConfigPane {
  /** @param {Context} c @param {HTMLInputElement} name @param {ConnectorConfig} saved @param {Plugin[]} plugins */
  constructor(c, name, saved, plugins) {
    this.c = c;
    this.converterChoices = converterChoices(plugins);
    this.name = name;
    this.box = h('div');
    this.status = h('ul', { class: 'checks', 'aria-live': 'polite' });
    this.editor = formEditor({}, [], []);
    this.isJSON = false;
    this.submitted = false;
    this.converters = converterCheck(c, saved, (properties) => void this.set(properties).catch((/** @type {unknown} */ err) => this.showError(err)));
    // The counters identify the latest request of each kind, because responses can arrive in any order.
    this.loads = 0;
    this.checks = 0;
    this.timer = 0;
    this.box.addEventListener('input', () => {
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.refresh(false), TYPING_PAUSE_MS);
    });
    for (const e of [this.box, name]) e.addEventListener('change', () => this.refresh(true));
  }

  /**
   * Replaces the editor. Without the connector's definitions, it throws an error and keeps the editor.
   * @param {ConnectorConfig} config
   * @param {boolean} isJSON
   */
  async show(config, isJSON) {
    const id = ++this.loads, plugin = config[CLASS];
    this.open(config, isJSON, plugin ? (await validate(this.c, { [CLASS]: plugin }, '')).properties : [], id);
  }

  /** @param {ConnectorConfig} config @param {boolean} isJSON @param {ValidatedProperty[]} properties @param {number} [id] */
  open(config, isJSON, properties, id = ++this.loads) {
    if (id !== this.loads) return;
    this.isJSON = isJSON;
    this.editor = isJSON ? jsonEditor(config, properties.map((p) => p.definition), (name) => (this.name.value ||= name)) : formEditor(config, properties, this.converterChoices);
    render(this.box, isJSON || properties.length ? this.editor.element : null);
    this.refresh(false);
  }

  /** @param {ConnectorConfig} properties */
  async set(properties) {
    await this.show({ ...this.editor.read(), ...properties }, this.isJSON);
    this.refresh(true);
  }

  /** @param {unknown} err */
  showError(err) {
    render(this.status, h('li', { class: 'muted' }, errorMessage(err)));
  }

  /**
   * Validates the editor's configuration and shows the result.
   * @param {boolean} complete Whether the worker may contact the external system.
   */
  async check(complete) {
    clearTimeout(this.timer);
    const id = ++this.checks, config = this.editor.read(), name = complete ? this.name.value.trim() : '';
    const { errors, properties } = await validate(this.c, config, name);
    const isSink = properties.some((p) => p.definition.name === 'topics.regex');
    const unsuitable = complete && !await this.converters.accepts(isSink ? config : {});
    if (id === this.checks) this.showErrors(errors, !!name && !unsuitable);
    return { config, invalid: errors.size, unsuitable };
  }

  /**
   * Shows the errors of the touched properties, or all errors after a submission.
   * @param {Map<string, string>} errors @param {boolean} complete
   */
  showErrors(errors, complete) {
    const shown = new Map([...errors].filter(([key]) => this.submitted || this.editor.touched(key)));
    const pending = [...errors.keys()].filter((key) => !shown.has(key));
    const others = this.editor.mark(shown).map((key) => h('li', null, h('code', null, key), ' ', h('span', { class: 'error' }, errors.get(key))));
    const lines = [
      shown.size > others.length && `Properties to correct: ${[...shown.keys()].map(this.editor.label).join(', ')}`,
      pending.length > 0 && `Properties to complete: ${pending.map(this.editor.label).join(', ')}`,
      !errors.size && (complete ? 'The configuration is valid.' : 'The values are well-formed.'),
    ];
    render(this.status, others, lines.map((text) => text && h('li', { class: 'muted wrap' }, text)));
  }

  /** @param {boolean} complete */
  refresh(complete) {
    const id = this.checks + 1;
    this.check(complete).catch((/** @type {unknown} */ err) => id === this.checks && this.showError(err));
  }
}

/**
 * @param {Context} c
 * @param {{name: string, config: ConnectorConfig} | null} existing
 */
export async function editConnector(c, existing) {
  let listError = '';
  const plugins = await /** @type {Promise<Plugin[]>} */ (c.get('/connect/connector-plugins?connectorsOnly=false')).catch((err) => {
    listError = 'Cannot list the worker’s plugins: ' + errorMessage(err);
    return [];
  });
  const name = h('input', { value: existing?.name ?? '', required: true, readonly: !!existing });
  const pane = new ConfigPane(c, name, existing?.config ?? {}, plugins);
  if (existing) await pane.show(existing.config, false).catch(() => pane.open(existing.config, true, [])); // The plugin may be missing.

  const chosen = h('div', { class: 'chosen-plugin' });
  const details = h('div', { class: 'connector-details' }, chosen, field('Name', name), pane.box, pane.status, pane.converters.element);
  const picker = pluginPicker(plugins, async (plugin) => {
    const config = { [CLASS]: plugin.class };
    pane.submitted = false;
    pane.converters.accepts(config); // Removes the findings for the previous plugin.
    await pane.show(config, false).catch(() => pane.open(config, true, []));
    showStep(config);
    name.focus();
  });
  const toggle = asyncButton('', async () => {
    const config = details.hidden ? {} : pane.editor.read();
    await pane.show(config, !picker.hidden || !pane.isJSON);
    showStep(config);
  });
  const change = button('Change', () => {
    showStep(null);
    picker.querySelector('input')?.focus();
  });
  /**
   * Shows the editor, or the picker if the form has no plugin.
   * @param {ConnectorConfig | null} config
   */
  function showStep(config) {
    const plugin = plugins.find((p) => [p.class, ...p.also ?? []].includes(config?.[CLASS] ?? ''));
    picker.hidden = !!existing || !!config && (pane.isJSON || !!config[CLASS]);
    details.hidden = !picker.hidden;
    toggle.textContent = pane.isJSON && picker.hidden ? 'Edit as form' : 'Edit as JSON';
    chosen.hidden = pane.isJSON; // The text can name another plugin.
    render(chosen, h('div', null, plugin ? describePlugin(plugin) : config?.[CLASS]), manualLink(c, 'Read the manual', 'reference/connectors'), existing ? null : change);
  }
  showStep(existing?.config ?? null);

  const atOnce = h('input', { type: 'checkbox' });
  const atOnceChoice = h('label', { class: 'check', hidden: true }, atOnce, 'Start at any earlier offsets');
  const basis = new Basis(existing?.config ?? {});
  dialog(existing ? `Edit connector ${existing.name}` : 'Create connector', (close) => form(existing ? 'Save' : 'Create', [
    listError && h('p', { class: 'note wrap' }, listError), picker, details, atOnceChoice,
  ], async () => {
    pane.submitted = true;
    const { config, invalid, unsuitable } = await pane.check(true), connector = existing?.name ?? name.value.trim();
    if (invalid) throw new Error(invalidText(invalid));
    if (unsuitable) throw new Error('Change the converters, or select “Keep these converters”.');
    if (existing) {
      await saveConfig(c, connector, basis, existing.config, config);
      return navigate(link(c, 'connectors', connector));
    }
    const startsAtOnce = !await mayResume(c, connector);
    atOnceChoice.hidden = !startsAtOnce;
    if (startsAtOnce && !atOnce.checked) {
      throw new Error('Without the Alter permission, you cannot reset offsets. If a deleted connector had this name, '
        + 'the new one skips the data before its offsets. Use a new name, and select “Start at any earlier offsets”.');
    }
    // POST rejects the name of another connector, whose configuration PUT would replace.
    const definition = { name: connector, config: { ...config, name: connector } };
    await c.send('POST', '/connect/connectors', { ...definition, initial_state: startsAtOnce ? 'RUNNING' : 'STOPPED' });
    close();
    if (startsAtOnce) return navigate(link(c, 'connectors', connector));
    await startNewConnector(c, connector).catch((err) => {
      navigate(link(c, 'connectors', connector));
      throw new Error('The connector was created, but may still be stopped: ' + errorMessage(err));
    });
  }, [toggle, button('Cancel', close)]), { wide: true });
}
