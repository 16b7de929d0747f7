// The addresses of the pages and of the API.
//
// A page is at BASE/CLUSTER/PAGE/…, where the first cluster needs no segment of its own.

/** The path of the console, with a trailing slash. A reverse proxy can make it longer than "/". */
export const base = new URL('.', import.meta.url).pathname;

/** The path of the API, without a trailing slash. */
export const apiRoot = base + 'api';

/** @type {string[]} */
let clusters = [];

/**
 * Sets the names of the clusters. The first is the default.
 * @param {string[]} names
 */
export const setClusters = (names) => void (clusters = names);

/**
 * Returns the URL of a page.
 * @param {{cluster: string} | string} of The cluster.
 * @param {...string} parts
 */
export function link(of, ...parts) {
  const cluster = typeof of === 'string' ? of : of.cluster;
  const implied = cluster === clusters[0] && !clusters.includes(parts[0]); // A cluster can have the name of a page.
  return base + (implied ? parts : [cluster, ...parts]).map(encodeURIComponent).join('/');
}

/**
 * Returns the API path of a cluster.
 * @param {string} cluster
 */
export const clusterPath = (cluster) => `${apiRoot}/clusters/${cluster === clusters[0] && !clusters.includes('-') ? '-' : encodeURIComponent(cluster)}`;

/** @param {string} segment */
function decode(segment) {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment; // It contains a % that starts no escape sequence.
  }
}

/**
 * Parses the current URL. The path can also follow a #, and the base can be missing, as it is when
 * a browser bypasses the reverse proxy.
 */
export function currentAddress() {
  const { pathname, search } = location.hash.startsWith('#/') ? new URL(location.origin + location.hash.slice(1)) : location;
  const segments = ((pathname + '/').startsWith(base) ? pathname.slice(base.length) : pathname).split('/').filter(Boolean).map(decode);
  const named = clusters.includes(segments[0]);
  const [page = 'overview', ...parts] = segments.slice(named ? 1 : 0);
  return { cluster: named ? segments[0] : clusters[0], page, parts, search };
}
