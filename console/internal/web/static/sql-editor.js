// The text editor of the SQL page, which is the only user of CodeMirror.
/** @import { SqlCatalog } from './types.js' */
import { h } from './dom.js';
import { completions } from './sql-complete.js';
import * as cm from './third-party/codemirror.js';

const theme = cm.EditorView.theme({
  '&': { maxHeight: '50vh', fontSize: '12.5px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.55', overflow: 'auto', borderRadius: '6px' },
  '.cm-content': { minHeight: '170px', padding: '7px 0', caretColor: 'var(--text)' },
  '.cm-gutters': { background: 'none', color: 'var(--muted)', border: 'none' },
  '.cm-placeholder': { color: 'var(--muted)' },
  '.cm-tooltip': { background: 'var(--surface)', border: '1px solid var(--line)', borderRadius: '6px', overflow: 'hidden', boxShadow: '0 8px 30px #0004' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': { fontFamily: 'var(--mono)' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li': { padding: '3px 8px' },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]': { background: 'var(--accent-soft)', color: 'var(--text)' },
  '.cm-completionDetail': { color: 'var(--muted)', fontStyle: 'normal' },
});

const colors = cm.HighlightStyle.define([
  { tag: [cm.tags.keyword, cm.tags.typeName], color: 'var(--accent)', fontWeight: '600' },
  { tag: cm.tags.standard(cm.tags.name), color: 'var(--accent)' },
  { tag: [cm.tags.string, cm.tags.number, cm.tags.bool, cm.tags.null], color: 'var(--warn)' },
  { tag: cm.tags.special(cm.tags.string), color: 'var(--text)' }, // A quoted name.
  { tag: cm.tags.comment, color: 'var(--muted)', fontStyle: 'italic' },
]);

/**
 * Creates the editor. It is in a shadow root, where CodeMirror uses a constructed style sheet. In the
 * document it would add a style element, which the Content-Security-Policy forbids.
 * @param {string} text
 * @param {{change: (text: string) => void, run: () => void, stop: () => void}} on
 * @param {AbortSignal} signal Destroys the editor.
 */
export function createEditor(text, on, signal) {
  const element = h('div', { class: 'sql-editor', onkeydown: (e) => e.stopPropagation() }); // The page's shortcuts must not take typed keys.
  const root = element.attachShadow({ mode: 'open' }), language = new cm.Compartment();
  /** @type {SqlCatalog} */
  let catalog = { sources: [], queries: [], functions: [], keywords: [] };
  /** @param {cm.CompletionContext} context */
  const complete = ({ state, pos, explicit }) => completions(catalog, state.doc.toString(), pos, explicit);
  /** @param {() => void} action */
  const command = (action) => () => {
    action();
    return true;
  };
  const view = new cm.EditorView({
    doc: text, root, parent: root,
    extensions: [
      theme, cm.syntaxHighlighting(colors), language.of(cm.StandardSQL.language), cm.lineNumbers(), cm.history(), cm.bracketMatching(), cm.EditorView.lineWrapping,
      cm.placeholder('SELECT * FROM orders EMIT CHANGES;'), cm.EditorView.contentAttributes.of({ 'aria-label': 'Statements' }),
      cm.autocompletion({ icons: false, override: [cm.ifNotIn(['String', 'LineComment', 'BlockComment'], complete)] }),
      cm.keymap.of([
        { key: 'Mod-Enter', run: command(on.run) }, { mac: 'Ctrl-Enter', run: command(on.run) }, { key: 'Escape', run: command(on.stop) },
        { key: 'Tab', run: cm.acceptCompletion }, ...cm.defaultKeymap, ...cm.historyKeymap,
      ]),
      cm.EditorView.updateListener.of((update) => update.docChanged && on.change(update.state.doc.toString())),
    ],
  });
  signal.addEventListener('abort', () => view.destroy());
  /** @param {number} from @param {number} to */
  const select = (from, to) => {
    const end = view.state.doc.length;
    view.dispatch({ selection: { anchor: Math.min(from, end), head: Math.min(to, end) }, scrollIntoView: true });
    view.focus();
  };
  return {
    element,
    select,
    text: () => view.state.doc.toString(),
    selection: () => view.state.selection.main,
    /**
     * Adds statements on a new line and selects them.
     * @param {string} statements
     */
    append(statements) {
      const from = view.state.doc.toString().trimEnd().length, separator = from ? '\n' : '';
      view.dispatch({ changes: { from, to: view.state.doc.length, insert: separator + statements } });
      select(from + separator.length, Infinity);
    },
    /** @param {SqlCatalog} latest */
    setCatalog(latest) {
      const words = (/** @type {SqlCatalog} */ { keywords, functions }) => (
        { keywords: keywords.join(' ').toLowerCase(), builtin: functions.filter((name) => !keywords.includes(name)).join(' ').toLowerCase() });
      if (JSON.stringify(words(latest)) !== JSON.stringify(words(catalog))) {
        view.dispatch({ effects: language.reconfigure(cm.SQLDialect.define({ ...words(latest), identifierQuotes: '`"' }).language) });
      }
      catalog = latest;
    },
  };
}
