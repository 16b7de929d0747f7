// Finds the fields of JSON objects without JSON.parse, which would round large numbers and reorder fields.

const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]/g;
const avroBranch = /^\{"(?:boolean|int|long|float|double|bytes|string)":("[^"\\]*(?:\\.[^"\\]*)*"|[\w.+-]+)\}$/;

/**
 * Returns the names and the JSON text of an object's members. Any other JSON has no members.
 * @param {string} json Valid JSON.
 * @returns {[string, string][]}
 */
export function members(json) {
  if (!json.trimStart().startsWith('{')) return [];
  /** @type {[string, string][]} */
  const found = [];
  let depth = 0, name = '', from = -1;
  for (const { 0: token, index } of json.matchAll(tokens)) {
    if (depth === 1 && token === ':') from = index + 1;
    else if (depth === 1 && from < 0 && token[0] === '"') name = JSON.parse(token);
    else if (depth === 1 && from >= 0 && (token === ',' || token === '}')) {
      found.push([name, json.slice(from, index).trim()]);
      from = -1;
    }
    if (token === '{' || token === '[') depth++;
    if (token === '}' || token === ']') depth--;
  }
  return found;
}

/**
 * Removes the object that names the branch of an Avro union, if the branch is a primitive type.
 * @param {string} json
 */
export const withoutBranch = (json) => avroBranch.exec(json)?.[1] ?? json;

/** @param {string} json */
export const isScalar = (json) => json[0] !== '{' && json[0] !== '[';
