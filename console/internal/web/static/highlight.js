// Syntax highlighting for JSON and Protobuf. The classes are k (a name), s (a string), n (a number or a
// constant) and w (a keyword).
/** @import { Child } from './dom.js' */
import { h } from './dom.js';

const highlightedMax = 200_000; // characters
const jsonTokens = /(?<k>"(?:[^"\\]|\\.)*"(?=\s*:))|(?<s>"(?:[^"\\]|\\.)*"?)|(?<n>-?\d[\d.eE+-]*|true|false|null)/g;
const protobufTokens = new RegExp([
  /(?<k>\/\/.*|\/\*[^]*?(?:\*\/|$))/,
  /(?<s>"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*')/,
  /(?<w>\b(?:syntax|edition)\b|\b(?:package|import|option|message|enum|oneof|map|repeated|optional|required|reserved|extend|extensions|service|rpc|returns|double|float|[su]?int(?:32|64)|s?fixed(?:32|64)|bool|string|bytes)\b(?!\s*=))/,
  /(?<n>\b(?:\d[\w.]*|true|false)\b)/,
].map((part) => part.source).join('|'), 'g');

/** @param {string} text @param {RegExp} tokens Each named group is a class. @returns {Child} */
function highlight(text, tokens) {
  if (text.length > highlightedMax) return text;
  /** @type {Child[]} */
  const parts = [];
  let from = 0;
  for (const { 0: token, index, groups = {} } of text.matchAll(tokens)) {
    parts.push(text.slice(from, index), h('span', { class: 'token ' + Object.keys(groups).find((name) => groups[name]) }, token));
    from = index + token.length;
  }
  return [parts, text.slice(from)];
}

/** @param {string} text JSON, which may be truncated. */
export const highlightJSON = (text) => highlight(text, jsonTokens);

/** @param {string} text */
export const highlightProtobuf = (text) => highlight(text, protobufTokens);
