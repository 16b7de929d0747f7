// The dialog that creates or edits a connector. The worker validates the configuration as the user types.
/** @import { Context } from './page.js' */
/** @import { ConnectorConfig, Plugin, ValidatedProperty } from './types.js' */
import { converterCheck } from './connector-converters.js';
import { formEditor, jsonEditor } from './connector-fields.js';
import { asyncButton, button, dialog, errorMessage, field, form, h, render, select } from './dom.js';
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
  if (!config[CLASS]) throw new Error('Select a plugin or set connector.class.');
  /** @type {{configs: ValidatedProperty[]}} */
  const { configs } = await c.send('PUT', pluginPath(config[CLASS]) + '/config/validate', { ...config, name: name || undefined });
  const properties = configs.filter((p) => p.definition && p.value);
  const invalid = properties.filter((p) => p.value.errors.length && (name || p.definition.name !== 'name'));
  return { properties, errors: new Map(invalid.map((p) => [p.definition.name, p.value.errors.join(' ')])) };
}

/** @param {number} n */
const invalidText = (n) => (n === 1 ? '1 property is invalid.' : `${n} properties are invalid.`);

/** ConfigPane holds the current editor and the result of its latest validation. */
class ConfigPane {
  /** @param {Context} c @param {HTMLInputElement} name @param {ConnectorConfig} saved */
  constructor(c, name, saved) {
    this.c = c;
    this.name = name;
    this.box = h('div');
    this.status = h('ul', { class: 'checks', 'aria-live': 'polite' });
    this.editor = formEditor({}, []);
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
    this.editor = isJSON ? jsonEditor(config, properties.map((p) => p.definition), (name) => (this.name.value ||= name)) : formEditor(config, properties);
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
      shown.size > others.length && `Properties to correct: ${[...shown.keys()].join(', ')}`,
      pending.length > 0 && `Properties to complete: ${pending.join(', ')}`,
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
  const plugins = existing ? [] : await /** @type {Promise<Plugin[]>} */ (c.get('/connect/connector-plugins')).catch(() => []);
  const name = h('input', { value: existing?.name ?? '', required: true, readonly: !!existing, autofocus: !existing });
  const pane = new ConfigPane(c, name, existing?.config ?? {});
  if (existing) await pane.show(existing.config, false).catch(() => pane.open(existing.config, true, [])); // The plugin may be missing.

  const plugin = select([['', 'Select a plugin']]), pluginField = field('Plugin', plugin);
  plugin.append(...plugins.map((p) => h('option', { value: p.class }, p.about ? `${p.class}: ${p.about}` : `${p.class.split('.').pop()} (${p.type})`)));
  plugin.addEventListener('change', () => {
    const config = { [CLASS]: plugin.value };
    pane.submitted = false;
    pane.converters.accepts(config); // Removes the findings for the previous plugin.
    pane.show(config, pane.isJSON).catch(() => pane.open(config, true, [])).finally(updateToggle);
  });
  const toggle = asyncButton('', async () => {
    const config = pane.editor.read();
    await pane.show(config, !pane.isJSON);
    plugin.value = plugins.some((p) => p.class === config[CLASS]) ? config[CLASS] : '';
    updateToggle();
  });
  function updateToggle() {
    toggle.textContent = pane.isJSON ? 'Edit as form' : 'Edit as JSON';
  }
  updateToggle();

  dialog(existing ? `Edit connector ${existing.name}` : 'Create connector', (close) => form(existing ? 'Save' : 'Create', [
    existing ? null : pluginField, field('Name', name), pane.box, pane.status, pane.converters.element,
  ], async () => {
    pane.submitted = true;
    const { config, invalid, unsuitable } = await pane.check(true), connector = existing?.name ?? name.value.trim();
    if (invalid) throw new Error(invalidText(invalid));
    if (unsuitable) throw new Error('Change the converters, or select “Keep these converters”.');
    // POST rejects the name of another connector, whose configuration PUT would replace.
    if (existing) await c.send('PUT', `/connect/connectors/${encodeURIComponent(connector)}/config`, config);
    else await c.send('POST', '/connect/connectors', { name: connector, config: { ...config, name: connector } });
    close();
    navigate(link(c, 'connectors', connector));
  }, [toggle, button('Cancel', close)]), true);
}
