// The table of messages. The fields of JSON values can have their own columns.
/** @import { Child } from './dom.js' */
/** @import { Context } from './page.js' */
/** @import { Message, Payload } from './types.js' */
import { button, h, render } from './dom.js';
import { number, time } from './format.js';
import { highlightJSON } from './highlight.js';
import { isScalar, members, withoutBranch } from './json-fields.js';
import { updateQuery } from './page.js';
import { afterClick, hasSelection } from './still.js';

const rowsMax = 2000; // The number of rows that a live tail keeps.
const inspectedMax = 100; // The number of messages whose fields are offered as columns.
const choicesMax = 200, choiceDepthMax = 3, cellLengthMax = 400;
const fixedWidth = 740; // The pixels for the navigation, the timestamp, the partition, the offset and the rest of the value.
const columnLengthMax = 28; // In characters, as in the style sheet.

export const transactionNotes = {
  aborted: 'This message belongs to an aborted transaction. Consumers with isolation.level=read_committed skip it.',
  open: 'The transaction of this message was still open when the search read it. The producer may commit or abort it.',
};

/** @typedef {string[]} Path The names that lead to a field. */
/** @typedef {{message: Message, row: HTMLTableRowElement, hasRest: boolean}} Entry */

/** @param {{start: number, end?: number}} bounds */
export const windowBounds = ({ start, end }) => h('small', { class: 'window' }, h('span', null, `from ${time(start)}`), end === undefined ? null : [' ', h('span', null, `to ${time(end)}`)]);

/**
 * Shows a key or value on one line.
 * @param {Payload} p @param {number} [maxLength]
 * @returns {Child}
 */
export function oneLine(p, maxLength = cellLengthMax) {
  if (p.form === 'null') return h('span', { class: 'tag' }, 'null');
  if (p.window) return [oneLine(p.window.key, maxLength), windowBounds(p.window)];
  const failed = p.error ? h('span', { class: 'tag warn' }, 'deserialization failed') : null, text = p.text.slice(0, maxLength);
  if (p.display?.type) return [p.display.text?.slice(0, maxLength), ' ', h('span', { class: 'tag hide-s' }, p.display.type), failed];
  if (p.form === 'binary') return [h('span', { class: 'tag' }, 'binary'), failed, ' ', text];
  return [failed, p.form === 'json' ? highlightJSON(text) : text];
}

/** @param {Payload} p */
const fieldsOf = (p) => (p.form === 'json' && !p.display?.type && !p.error ? members(p.text) : []);

/** @param {Payload} p @param {string} json A field of p. */
const plain = (p, json) => (p.schema ? withoutBranch(json) : json);

/**
 * Returns the cell of a field, which is empty if the value does not have the field.
 * @param {Payload} p @param {[string, string][]} fields The top-level fields of p. @param {Path} path
 */
function fieldCell(p, fields, path) {
  let json = '';
  for (const name of path) json = (json ? members(json) : fields).find(([other]) => other === name)?.[1] ?? ' ';
  json = plain(p, json.trim());
  const text = (json[0] === '"' && JSON.parse(json) || json).slice(0, cellLengthMax);
  return h('td', { class: 'field-cell mono', title: text || null }, json[0] === '"' ? h('span', { class: 'token s' }, text) : highlightJSON(text));
}

/**
 * Estimates the width of a column in pixels.
 * @param {string[]} texts
 */
const columnWidth = (texts) => 20 + 7.6 * Math.min(Math.max(...texts.map((text) => text.length)), columnLengthMax);

/**
 * Returns the top-level scalar fields that most of the messages have, as many as fit the window.
 * @param {Message[]} messages
 * @returns {Path[]}
 */
function automaticColumns(messages) {
  const values = messages.map((m) => m.value).filter((p) => p.form !== 'null').slice(0, inspectedMax);
  /** @type {Map<string, string[]>} */
  const cells = new Map();
  for (const p of values) {
    for (const [name, json] of new Map(fieldsOf(p))) if (isScalar(plain(p, json))) cells.set(name, [...cells.get(name) ?? [], plain(p, json)]);
  }
  let room = innerWidth - fixedWidth - columnWidth(['null', ...messages.slice(0, inspectedMax).map((m) => m.key.text)]);
  return [...cells].filter(([name, texts]) => 2 * texts.length > values.length && (room -= columnWidth([name, ...texts])) >= 0).map(([name]) => [name]);
}

/**
 * Returns the given columns, followed by the other fields of the messages.
 * @param {Path[]} columns @param {Message[]} messages
 */
function columnChoices(columns, messages) {
  const choices = new Map(columns.map((path) => [JSON.stringify(path), path]));
  /** @type {(p: Payload, fields: [string, string][], parent: Path) => void} */
  const add = (p, fields, parent) => {
    for (const [name, json] of fields) {
      if (choices.size >= choicesMax) return;
      const path = [...parent, name];
      choices.set(JSON.stringify(path), path);
      if (path.length < choiceDepthMax) add(p, members(plain(p, json)), path);
    }
  };
  for (const { value } of messages.slice(0, inspectedMax)) add(value, fieldsOf(value), []);
  return [...choices.values()];
}

/**
 * Reads the columns from a URL. The result is null if the page is to select them.
 * @param {string | null} text
 * @returns {Path[] | null}
 */
function parseColumns(text) {
  try {
    const paths = JSON.parse(text ?? '');
    return paths.every((/** @type {unknown[]} */ path) => path.length && path.every((name) => typeof name === 'string')) ? paths : null;
  } catch {
    return null;
  }
}

/**
 * Returns the name of a field in a filter.
 * @param {Path} path
 */
const filterName = (path) => ['value', ...path.map((name) => (/^[\w-]+$/.test(name) ? name : JSON.stringify(name)))]
  .join('.');

/** MessageTable shows messages as rows that expand to their details. */
export class MessageTable {
  /** @param {Context} c @param {(m: Message) => HTMLElement} expand */
  constructor(c, expand) {
    this.expand = expand;
    /** The columns that the user has selected. */
    this.chosen = parseColumns(c.query.get('columns'));
    this.columns = this.chosen ?? [];
    /** @type {Entry[]} */
    this.entries = [];
    /** @type {Message[]} The messages of a live tail that wait until the user has finished reading. */
    this.pending = [];
    this.received = 0;
    /** Called after waiting messages have appeared. */
    this.onFlush = () => {};
    this.showNew = button('Show new messages', () => {
      this.flush();
      scrollTo(0, 0);
    }, { class: 'main show-new', hidden: true });
    this.head = h('tr');
    this.body = h('tbody');
    this.element = h('div', { class: 'table record', tabindex: 0, role: 'region', 'aria-label': 'Messages' }, h('table', null, h('thead', null, this.head), this.body));
    this.menu = h('div', { popover: 'auto', class: 'menu columns', id: 'columns-menu', onbeforetoggle: () => this.renderMenu() });
    this.renderHead();
    addEventListener('resize', () => {
      if (!this.chosen && automaticColumns(this.entries.map((e) => e.message)).length !== this.columns.length) this.select(null);
    }, { signal: c.signal });
  }

  clear() {
    this.entries = [];
    this.pending = [];
    this.received = 0;
    this.showNew.hidden = true;
    this.body.replaceChildren();
  }

  /** @param {Message[]} messages @param {boolean} live Whether each message goes above the previous one. */
  async add(messages, live) {
    if (!live) return this.insert(messages, false);
    this.pending = [...this.pending, ...messages].slice(-rowsMax);
    this.received += messages.length;
    await afterClick();
    if (!this.pending.length) return;
    if (this.isBeingRead()) this.showNew.hidden = false;
    else this.flush();
  }

  /** Reports whether new rows at the top would move rows that the user is reading. */
  isBeingRead() {
    const scrolledDown = this.element.getBoundingClientRect().top < 0;
    return scrolledDown || hasSelection(this.body) || !!this.body.querySelector('.open, :focus-visible');
  }

  flush() {
    this.insert(this.pending.splice(0), true);
    this.showNew.hidden = true;
    this.onFlush();
  }

  /** Returns the end of a sentence that says which of a live tail's messages the table lacks. */
  shownPart() {
    if (!this.showNew.hidden) return ', paused while you read';
    return this.received > rowsMax ? `, showing the latest ${number(rowsMax)}` : '';
  }

  /** @param {Message[]} messages @param {boolean} onTop */
  insert(messages, onTop) {
    if (!messages.length) return;
    if (!this.entries.length) this.columns = this.chosen ?? automaticColumns(messages);
    const added = messages.slice(-rowsMax).map((m) => this.entry(m));
    if (onTop) added.reverse();
    this.entries = onTop ? [...added, ...this.entries] : [...this.entries, ...added];
    this.body[onTop ? 'prepend' : 'append'](...added.map((e) => e.row));
    for (const { row } of this.entries.splice(rowsMax)) {
      detailsOf(row)?.remove();
      row.remove();
    }
    this.renderHead();
  }

  /** @param {Path[] | null} columns */
  select(columns) {
    const messages = this.entries.map((e) => e.message), expanded = this.entries.map((e) => detailsOf(e.row));
    this.chosen = columns;
    updateQuery({ columns: columns && JSON.stringify(columns) });
    this.entries = [];
    this.body.replaceChildren();
    this.insert(messages, false);
    this.entries.forEach(({ row }, i) => {
      expanded[i]?.firstElementChild?.setAttribute('colspan', String(row.cells.length));
      if (expanded[i]) row.after(expanded[i]);
    });
  }

  renderHead() {
    const { columns } = this;
    this.element.classList.toggle('with-fields', columns.length > 0);
    this.element.classList.toggle('only-fields', columns.length > 0 && !this.entries.some((e) => e.hasRest));
    render(this.head, h('th', null, 'Timestamp'), ['Partition', 'Offset'].map((text) => h('th', { class: 'num hide-s' }, text)), h('th', null, 'Key'),
      columns.map((path) => h('th', { class: 'field-cell mono', title: filterName(path) }, path.join('.'))),
      h('th', { class: 'rest' }, columns.length ? 'Rest of the value' : 'Value'));
  }

  renderMenu() {
    const choices = columnChoices(this.columns, this.entries.map((e) => e.message));
    const changed = () => this.select(choices.filter((_, i) => boxes[i].checked));
    const boxes = choices.map((_, i) => h('input', { type: 'checkbox', checked: i < this.columns.length, onchange: changed }));
    const hide = { popovertarget: this.menu.id, popovertargetaction: 'hide' };
    render(this.menu, button('Automatic columns', () => this.select(null), hide), button('Whole value in one column', () => this.select([]), hide),
      h('div', null, choices.length ? choices.map((path, i) => h('label', { class: 'check mono' }, boxes[i], path.join('.')))
        : h('small', null, 'No listed value is a JSON object.')));
  }

  /** @param {Message} m @returns {Entry} */
  entry(m) {
    const { columns } = this, fields = columns.length ? fieldsOf(m.value) : [];
    const others = fields.filter(([name], i) => !columns.some((path) => path.length === 1 && path[0] === name) || fields.findIndex((f) => f[0] === name) < i);
    const rest = others.length === fields.length ? oneLine(m.value)
      : others.length > 0 && highlightJSON(`{${others.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join()}}`.slice(0, cellLengthMax));
    const mark = m.transaction && [h('span', { class: m.transaction === 'open' ? 'tag warn' : 'tag bad', title: transactionNotes[m.transaction] }, m.transaction), ' '];
    const [clock, zone] = time(m.timestamp).split(/(?= \S+$)/); // On a phone, only the top bar names the time zone.
    const row = h('tr', { tabindex: 0, class: m.transaction ? 'uncommitted' : null },
      h('td', { class: 'mono' }, clock, h('span', { class: 'hide-s' }, zone)),
      h('td', { class: 'num hide-s' }, String(m.partition)),
      h('td', { class: 'num hide-s' }, String(m.offset)),
      h('td', { class: m.key.window ? 'clip key mono windowed' : 'clip key mono' }, oneLine(m.key)),
      columns.map((path) => fieldCell(m.value, fields, path)), h('td', { class: 'clip mono rest' }, mark, rest));
    const toggle = () => {
      if (String(getSelection())) return; // The user is selecting text.
      const details = detailsOf(row);
      if (details) details.remove();
      else row.after(h('tr', { class: 'open' }, h('td', { colspan: row.cells.length }, this.expand(m))));
    };
    row.addEventListener('click', toggle);
    row.addEventListener('keydown', (e) => e.key === 'Enter' && e.target === row && toggle());
    return { message: m, row, hasRest: !!(mark || rest) };
  }
}

/** @param {HTMLElement} row */
const detailsOf = (row) => (row.nextElementSibling?.classList.contains('open') ? row.nextElementSibling : null);
