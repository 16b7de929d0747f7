// Helpers that create elements. Strings always become text nodes and are never parsed as HTML.
import { currentAddress } from './address.js';
import { ApiError } from './api.js';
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

/** Whether the latest click has written, or has opened or closed a dialog. */
let clickHasActed = false;
const acted = () => void (clickHasActed = true);
addEventListener('writing', acted);

// The second half of a double click would repeat the action, or hit whatever has replaced the button.
addEventListener('click', (event) => {
  if (event.detail === 1) clickHasActed = false;
  if (event.detail < 2 || !clickHasActed) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}, { capture: true });

const openDialogs = () => [...document.querySelectorAll('dialog')].filter((d) => d.open);

// A dialog belongs to its page. This listener precedes the router's, so a dialog can keep the page.
addEventListener('popstate', (event) => {
  const asks = (/** @type {Element} */ d) => !d.dispatchEvent(new Event('leaving', { cancelable: true }));
  if (event.isTrusted && openDialogs().reverse().some(asks)) event.stopImmediatePropagation();
  else openDialogs().forEach((d) => d.close());
});

// Browsers let a page prevent only every second cancel event, but every key press.
addEventListener('keydown', (event) => {
  const top = openDialogs().at(-1);
  if (event.key !== 'Escape' || event.defaultPrevented || !top) return;
  if (!top.dispatchEvent(new Event('cancel', { cancelable: true }))) event.preventDefault();
});

addEventListener('replayed', () => toast('The previous attempt had succeeded, so the change was not repeated.'));

/** @type {Record<string, string | undefined>} */
const resourceKinds = {
  topics: 'Topic', groups: 'Group', queues: 'Queue', connectors: 'Connector', schemas: 'Subject', nodes: 'Broker',
};

/**
 * Names the resource and the cluster that a dialog acts on.
 * @param {Child} [to]
 */
function destination(to) {
  const { cluster, page, parts } = currentAddress(), kind = resourceKinds[page];
  const resource = to ?? (kind && parts.length > 0 && [kind, ' ', h('b', null, parts[0])]);
  return h('p', { class: 'destination' }, resource ? [resource, ' in '] : 'In ', cluster);
}

/**
 * Opens a modal dialog, which is removed from the document when it closes. It closes when the user leaves the page,
 * and asks before Escape or Back discards input.
 * @param {string} title
 * @param {(close: () => void) => Child} content
 * @param {{wide?: boolean, to?: Child}} [options] `to` names the destination, if that is not the page's resource.
 * @returns {HTMLDialogElement}
 */
export function dialog(title, content, { wide = false, to } = {}) {
  const d = h('dialog', { 'aria-label': title, class: wide ? 'wide' : null, onclose: () => d.remove() });
  const close = () => {
    acted();
    d.close();
  };
  const keep = button('Keep editing', () => question.remove());
  let discard = close;
  const question = h('div', { class: 'note discard', role: 'alert' },
    h('span', null, 'Discard your input?'), keep, button('Discard', () => discard(), { class: 'danger' }));
  let hasInput = false;
  d.addEventListener('input', () => {
    hasInput = true;
    question.remove();
    for (const e of d.querySelectorAll('.outcome')) e.dispatchEvent(new Event('outdated'));
  }, { capture: true }); // The listeners of the fields run later, and can start a new preview.
  d.addEventListener('submitted', () => (hasInput = false));
  /** @param {() => void} action */
  const ask = (action) => {
    discard = action;
    d.prepend(question);
    keep.focus();
  };
  const page = location.href;
  d.addEventListener('leaving', (event) => {
    if (!hasInput || question.isConnected) return; // A second Back leaves.
    event.preventDefault();
    history.pushState(null, '', page); // The address has already changed.
    ask(() => {
      question.remove(); // A second click would go back further.
      close();
      history.back();
    });
  });
  d.addEventListener('cancel', (event) => {
    if (!hasInput || event.target !== d) return; // A file input also has a cancel event.
    event.preventDefault();
    if (question.isConnected) return question.remove();
    ask(close);
  });
  append(d, [h('h1', null, title), destination(to), content(close)]);
  document.body.appendChild(d);
  d.showModal();
  acted();
  return d;
}

/**
 * Creates the place for a result that depends on the inputs of its dialog. Any input removes the result, and
 * discards one that is still loading.
 * @param {Props} [props]
 */
export function outcome(props) {
  const element = h('div', { 'aria-live': 'polite', ...props });
  element.classList.add('outcome');
  let latest = 0;
  element.addEventListener('outdated', () => {
    latest++;
    render(element);
  });
  /** @param {() => Child | Promise<Child>} load Its error is shown instead of the result. */
  const show = async (load) => {
    const id = ++latest;
    let content;
    try {
      content = await load();
    } catch (err) {
      content = errorDetails(err);
    }
    if (id === latest) render(element, content);
  };
  return { element, show };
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

/** A submission that follows a successful one this quickly, without any input in between, is an accident. */
const repeatMs = 700;

/**
 * Creates a form that shows errors above its buttons and is disabled while it is being submitted.
 * @param {string} submitLabel
 * @param {Child} fields
 * @param {() => Promise<void>} submit
 * @param {Child} [otherButtons]
 */
export function form(submitLabel, fields, submit, otherButtons) {
  const error = h('div', { role: 'alert' });
  const submitButton = h('button', { class: 'main', type: 'submit' }, submitLabel);
  let succeededAt = -Infinity;
  const f = h('form', {
    method: 'dialog',
    oninput: () => {
      succeededAt = -Infinity;
      if (!error.querySelector('.conflict')) render(error); // The user may need the difference to edit the form.
    },
    onsubmit: async (event) => {
      event.preventDefault();
      acted();
      if (submitButton.disabled || performance.now() - succeededAt < repeatMs) return;
      submitButton.disabled = true;
      render(error);
      try {
        await submit();
        succeededAt = performance.now();
        f.dispatchEvent(new Event('submitted', { bubbles: true }));
      } catch (err) {
        if (!f.isConnected || f.closest('dialog')?.open === false) return toastError(err);
        render(error, errorDetails(err));
        error.scrollIntoView({ block: 'nearest' }); // The dialog's scroll padding also keeps the buttons in view.
      } finally {
        submitButton.disabled = false;
      }
    },
  }, fields, error, h('div', { class: 'buttons' }, otherButtons, submitButton));
  return f;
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
    acted();
    document.querySelector('.toast.bad')?.remove();
    try {
      await action();
    } catch (err) {
      toastError(err);
    } finally {
      b.removeAttribute('aria-busy');
    }
  }, props);
  return b;
}

/**
 * Shows an error as a notification, unless the user has caused it by leaving the page.
 * @param {unknown} err
 */
function toastError(err) {
  if (!(err instanceof DOMException && err.name === 'AbortError')) toast(errorMessage(err), true);
}

/** @type {Record<string, string | undefined>} */
const browserErrors = {
  AbortError: 'The request was canceled.',
  TimeoutError: 'The request timed out. Check the Brokers page, and try again.',
  NotAllowedError: 'The browser has denied this action. Allow it in the settings of this site.',
  NotReadableError: 'The browser cannot read the file, which may have changed. Select it again.',
  QuotaExceededError: 'The browser’s storage is full. Delete the data of this site in its settings.',
};

/**
 * Returns the cause and the remedy of an error. The messages of the browser have neither.
 * @param {unknown} err
 */
export function errorMessage(err) {
  if (err instanceof DOMException) return browserErrors[err.name] ?? err.message;
  if (err instanceof TypeError && /fetch|import|network|load failed/i.test(err.message)) {
    return 'Cannot load this page from the console server. Check that it is running, and reload the page.';
  }
  return err instanceof Error ? err.message : String(err);
}

const differencesMax = 50;

/**
 * Shows an error, with the differences of a conflict.
 * @param {unknown} err
 * @returns {Child}
 */
export function errorDetails(err) {
  const message = h('p', { class: 'error' }, errorMessage(err)), all = err instanceof ApiError ? err.conflict : [];
  if (!all.length) return message;
  const head = h('tr', null, h('td'), ['You saw', 'Now'].map((text) => h('th', { scope: 'col' }, text)));
  const rows = all.slice(0, differencesMax).map(({ name, seen, current }) => h('tr', null,
    h('td', null, breakable(name)),
    h('td', null, h('del', null, seen || 'none')), h('td', null, h('ins', null, current || 'none'))));
  return [message, h('div', { class: 'table conflict diff', tabindex: 0, role: 'region', 'aria-label': 'Difference' },
    h('table', null, h('thead', null, head), h('tbody', null, rows))),
  all.length > rows.length && h('small', null, `And ${all.length - rows.length} more.`)];
}
