// Chooses the keywords, functions, sources and columns that the SQL editor suggests.
/** @import { SqlCatalog, SqlSource } from './types.js' */

const tokenPattern = /--.*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|`(?:[^`\n]|``)*`?|"(?:[^"\n]|"")*"?|\w+|\S/g;
const beforeSource = ['FROM', 'JOIN', 'INTO', 'DESCRIBE', 'STREAM', 'TABLE'];

/**
 * Returns the tokens of the statement around a position. The name of a token is unquoted, or else in upper case.
 * @param {string} text @param {number} at
 */
function statementAt(text, at) {
  /** @type {{from: number, to: number, name: string, quoted: boolean}[]} */
  let tokens = [];
  for (const { 0: token, index } of text.matchAll(tokenPattern)) {
    if (token === ';' && index >= at) break;
    const quote = token[0], quoted = quote === '`' || quote === '"';
    const name = quoted ? token.slice(1, token.endsWith(quote) ? -1 : undefined).replaceAll(quote + quote, quote) : token.toUpperCase();
    if (token === ';') tokens = [];
    else if (!/^(--|\/\*)/.test(token)) tokens.push({ from: index, to: index + token.length, name, quoted });
  }
  return tokens;
}

/**
 * Returns the suggestions for a position, and where the text that they replace starts.
 * @param {SqlCatalog} catalog @param {string} text @param {number} at
 * @param {boolean} explicit Whether the user has requested suggestions.
 */
export function completions({ sources, functions, keywords }, text, at, explicit) {
  const tokens = statementAt(text, at);
  const word = tokens.find((t) => t.from < at && at <= t.to && (t.quoted || /^[A-Z_]/.test(t.name))), from = word?.from ?? at;
  const [previous, qualifier] = tokens.filter((t) => t.to <= from).map((t) => t.name).reverse();
  if (!word && !explicit && previous !== '.') return null;
  if (word?.quoted && at < word.to && text[word.to - 1] === text[from]) return null; // The closing quote would be doubled.

  const byName = new Map(sources.map((s) => [s.name, s])), reserved = new Set(keywords);
  /** @type {Map<string, SqlSource>} The sources of the statement, by name and by alias. */
  const used = new Map();
  tokens.forEach(({ name }, i) => {
    const source = beforeSource.includes(tokens[i - 1]?.name) && byName.get(name);
    if (source) used.set(name, source).set(tokens[i + (tokens[i + 1]?.name === 'AS' ? 2 : 1)]?.name ?? name, source);
  });
  /** @param {string} name @param {string} detail @param {number} boost */
  const option = (name, detail, boost) => {
    const quote = word?.quoted ? text[from] : '`', quoted = quote + name.replaceAll(quote, quote + quote) + quote;
    if (word?.quoted) return { label: quoted, detail, boost };
    return { label: name, detail, boost, apply: /^[A-Z_][A-Z0-9_]*$/.test(name) && !reserved.has(name) ? name : quoted };
  };
  /** @param {SqlSource} source */
  const columns = (source) => [
    ...source.columns, ...['ROWTIME', ...source.window ? ['WINDOWSTART', 'WINDOWEND'] : []].map((name) => ({ name, type: 'BIGINT' })),
  ].map((column) => option(column.name, column.type, 2));

  if (previous === '.') {
    const source = used.get(qualifier) ?? byName.get(qualifier);
    return source ? { from, options: columns(source) } : null;
  }
  if (beforeSource.includes(previous)) return { from, options: sources.map((s) => option(s.name, s.kind.toLowerCase(), 0)) };
  const words = keywords.map((label) => ({ label, boost: 1 }));
  if (!previous) return { from, options: words };
  return { from, options: [...(used.size ? [...new Set(used.values())] : sources).flatMap(columns), ...words, ...functions.map((label) => ({ label, detail: 'function' }))] };
}
