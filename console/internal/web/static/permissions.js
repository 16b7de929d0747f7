// What the signed-in user may do. The pages omit denied actions, and the cluster enforces the ACLs.
/** @import { Context } from './page.js' */
/** @import { Session } from './types.js' */
import { clusterPath } from './address.js';
import { anonymous, ApiError, query, request } from './api.js';

/**
 * @typedef {object} Permissions
 * @property {boolean} readOnly True if the page offers no change.
 * @property {(permission: string) => boolean} may Reports whether to offer what needs a permission, such as topic:delete.
 */
/** @typedef {{denied: string[], readOnly: boolean}} Denials */

/** @type {Record<string, string | undefined>} The kind of resource that the first path segment after a page names. */
const resourceOf = { topics: 'topic', groups: 'group', queues: 'group', schemas: 'subject', connectors: 'connector' };

/**
 * Loads the permissions for a page. If they are unknown, everything is offered.
 * @param {Session} session @param {string} cluster @param {string} page @param {string | undefined} name @param {AbortSignal} signal
 * @returns {Promise<Permissions>}
 */
export async function loadPermissions(session, cluster, page, name, signal) {
  /** @type {Denials} */
  let result = { denied: [], readOnly: false };
  if (session.user !== anonymous) {
    const path = clusterPath(cluster) + '/permissions' + query(Object.hasOwn(resourceOf, page) ? { [String(resourceOf[page])]: name } : {});
    result = await /** @type {Promise<Denials>} */ (request('GET', path, undefined, signal)).catch(() => result); // The page's own requests report the failure.
  }
  const denied = new Set(result.denied), readOnly = session.readOnly || result.readOnly;
  return {
    readOnly: readOnly || onlyReads(page, name, (permission) => !denied.has(permission)),
    may: (permission) => !denied.has(permission) && (!readOnly || /:(read|describe|describe_configs)$/.test(permission)),
  };
}

/**
 * Reports whether the user may read but not change what a service's page shows. Without Read, either the
 * service denies the page, or these ACLs do not apply to it.
 * @param {string} page @param {string | undefined} name @param {Permissions['may']} may
 */
function onlyReads(page, name, may) {
  if (page !== 'connectors' && page !== 'schemas') return false;
  const kind = resourceOf[page], resources = [page, `all-${kind}s`, ...(name ? [kind] : [])];
  const mayAny = (/** @type {string} */ operation) => resources.some((resource) => may(`${resource}:${operation}`));
  return mayAny('read') && !['write', 'alter', 'alter_configs', 'delete'].some(mayAny);
}

/**
 * Returns a function that reports whether the user may write to a topic, with one request for each topic.
 * An unknown permission counts as granted.
 * @param {Context} c
 * @returns {(topic: string) => Promise<boolean>}
 */
export function topicWriteCheck(c) {
  /** @type {Map<string, Promise<boolean>>} */
  const results = new Map();
  return (topic) => {
    const result = results.get(topic) ?? /** @type {Promise<Denials>} */ (c.get('/permissions' + query({ topic }))).then(({ denied }) => !denied.includes('topic:write'), () => true);
    results.set(topic, result);
    return result;
  };
}

/** @type {Map<string, boolean>} Whether the user may read an API path. */
const probes = new Map();

/**
 * Reports whether the user is known to have access to an API path. The first call sends a request, and calls
 * onAllowed unless that request is denied.
 * @param {string} path @param {() => void} onAllowed
 */
export function probe(path, onAllowed) {
  if (!probes.has(path)) {
    probes.set(path, false);
    request('GET', path).then(() => true, (err) => !(err instanceof ApiError && err.status === 403)).then((allowed) => {
      probes.set(path, allowed);
      if (allowed) onAllowed();
    });
  }
  return probes.get(path) === true;
}
