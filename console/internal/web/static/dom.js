// Helpers that create elements. Strings always become text nodes and are never parsed as HTML.
import { postpone } from './still.js';

/** @typedef {Node | string | number | null | undefined | false | Child[]} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | EventListener | Partial<CSSStyleDeclaration>>} Props */

const SVG = 'http://www.w3.org/2000/svg';

/**
 * Appends children and skips null, undefined and false.
 * @param {Node} parent
 * @param {Child[]} children
 */
function append(parent, children) {
  for (const child of children) {
    if (Array.isArray(child)) append(parent, child);
    else if (child instanceof Node) parent.appendChild(child);
    else if (child !== null && child !== undefined && child !== false) parent.appendChild(document.createTextNode(String(child)));
  }
}

/**
 * Sets attributes, properties and event listeners.
 * @param {HTMLElement | SVGElement} e
 * @param {Props | null} [props]
 */
function setProps(e, props) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (typeof value === 'function') e.addEventListener(name.replace(/^on/, ''), value);
    else if (name === 'style') Object.assign(e.style, value);
    else if (name === 'value') Object.assign(e, { value });
    else e.setAttribute(name, value === true ? '' : String(value));
  }
}

/**
 * Creates an HTML element. Functions in props become event listeners, as in {onclick: f}.
 * @template {keyof HTMLElementTagNameMap} T
 * @param {T} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[T]}
 */
export function h(tag, props, ...children) {
  const e = document.createElement(tag);
  append(e, children);
  setProps(e, props);
  return e;
}

/**
 * Creates an SVG element.
 * @param {keyof SVGElementTagNameMap} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {SVGElement}
 */
export function svg(tag, props, ...children) {
  const e = document.createElementNS(SVG, tag);
  setProps(e, props);
  append(e, children);
  return e;
}

/**
 * Replaces the content of an element. It restores the focus to the new element with the same
 * href, data-key or id.
 * @param {Element} parent
 * @param {...Child} children
 */
export function render(parent, ...children) {
  if (postpone(parent, () => render(parent, ...children))) return;
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  const key = focused && (focused.getAttribute('href') || focused.getAttribute('data-key') || focused.id);
  const content = document.createDocumentFragment();
  append(content, children);
  parent.replaceChildren(content);
  if (!key) return;
  for (const e of parent.querySelectorAll('a, button, input, tr')) {
    if (e instanceof HTMLElement && (e.getAttribute('href') === key || e.getAttribute('data-key') === key || e.id === key)) {
      e.focus({ preventScroll: true });
      return;
    }
  }
}

/**
 * Lets a name wrap after its periods and underscores instead of inside a word.
 * @param {string} name
 * @returns {Child}
 */
export const breakable = (name) => name.split(/(?<=[^._][._])(?=[^._])/).map((part, i) => [i > 0 && h('wbr'), part]);

/**
 * Opens a modal dialog, which is removed from the document when it closes.
 * @param {string} title
 * @param {(close: () => void) => Child} content
 * @param {boolean} [wide]
 * @returns {HTMLDialogElement}
 */
export function dialog(title, content, wide = false) {
  const d = h('dialog', { 'aria-label': title, class: wide ? 'wide' : null, onclose: () => d.remove() });
  append(d, [h('h1', null, title), content(() => d.close())]);
  document.body.appendChild(d);
  d.showModal();
  return d;
}

/**
 * Creates a labeled form field.
 * @param {string} label
 * @param {HTMLElement} input
 * @param {string} [hint]
 */
export const field = (label, input, hint) => h('label', { class: 'field' }, h('span', null, label), input, hint ? h('small', null, hint) : null);

/**
 * Creates a drop-down list from pairs of value and label.
 * @param {[string, string][]} options
 */
export const select = (options) => h('select', null, options.map(([value, label]) => h('option', { value }, label)));

/**
 * Creates a button that does not submit its form.
 * @param {string} label
 * @param {() => void} onclick
 * @param {Props} [props]
 */
export const button = (label, onclick, props) => h('button', { type: 'button', ...props, onclick }, label);

/**
 * Creates a button that only small screens show. It unfolds the elements that the style sheet hides there.
 * @param {string} label
 */
export function foldButton(label) {
  const b = button(label, () => b.setAttribute('aria-expanded', String(b.ariaExpanded !== 'true')), { class: 'fold', 'aria-expanded': 'false' });
  return b;
}

/**
 * Creates a form that shows errors above its buttons and is disabled while it is being submitted.
 * @param {string} submitLabel
 * @param {Child} fields
 * @param {() => Promise<void>} submit
 * @param {Child} [otherButtons]
 */
export function form(submitLabel, fields, submit, otherButtons) {
  const error = h('p', { class: 'error', role: 'alert' });
  const submitButton = h('button', { class: 'main', type: 'submit' }, submitLabel);
  return h('form', {
    method: 'dialog',
    onsubmit: async (event) => {
      event.preventDefault();
      submitButton.disabled = true;
      error.textContent = '';
      try {
        await submit();
      } catch (err) {
        error.textContent = errorMessage(err);
        error.scrollIntoView({ block: 'nearest' }); // The dialog's scroll padding also keeps the buttons in view.
      } finally {
        submitButton.disabled = false;
      }
    },
  }, fields, error, h('div', { class: 'buttons' }, otherButtons, submitButton));
}

/**
 * Marks the submit button of a form as one that deletes something.
 * @param {HTMLFormElement} f
 */
export function dangerous(f) {
  f.querySelector('[type=submit]')?.classList.add('danger');
  return f;
}

/**
 * Opens a dialog that requires the user to type a name before an irreversible action.
 * @param {{title: string, text: string, name: string, label: string, details?: Child}} options
 * @param {() => Promise<void>} action
 */
export function confirmByName({ title, text, name, label, details }, action) {
  return dialog(title, (close) => {
    const typed = h('input', { autofocus: true, autocomplete: 'off', 'aria-label': 'Name' });
    return dangerous(form(label, [h('p', null, text), details, field(`Type “${name}” to confirm`, typed)], async () => {
      if (typed.value !== name) throw new Error('The name does not match.');
      await action();
      close();
    }, button('Cancel', close)));
  });
}

/**
 * Shows a notification. Errors stay until the user closes them.
 * @param {string} text
 * @param {boolean} [isError]
 */
export function toast(text, isError = false) {
  document.querySelector('.toast')?.remove();
  const note = h('div', { class: 'toast note ' + (isError ? 'bad' : 'good'), role: isError ? 'alert' : 'status', popover: 'manual' },
    h('span', null, text), button('Close', () => note.remove()));
  document.body.append(note);
  note.showPopover(); // A popover appears above an open dialog.
  if (!isError) setTimeout(() => note.remove(), 6000);
}

/**
 * Creates a button for an asynchronous action. It ignores clicks while the action runs, and
 * shows an error as a notification.
 * @param {string} label
 * @param {() => Promise<unknown>} action
 * @param {Props} [props]
 */
export function asyncButton(label, action, props) {
  const b = button(label, async () => {
    if (b.getAttribute('aria-busy')) return;
    b.setAttribute('aria-busy', 'true');
    try {
      await action();
    } catch (err) {
      toast(errorMessage(err), true);
    } finally {
      b.removeAttribute('aria-busy');
    }
  }, props);
  return b;
}

/** @param {unknown} err */
export const errorMessage = (err) => (err instanceof Error ? err.message : String(err));
