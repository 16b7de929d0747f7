// Package remote reads the tiered part of partition logs from the object store.
//
// A Client adds timeouts, retries and counters to a store. A Catalog finds the objects of a root,
// and caches manifests, pages and indexes. A Reader serves fetches from a cache of blocks, which are
// runs of chunks that one request loads, and searches by timestamp.
//
// All bytes are verified before they are used. A missing or corrupt object fails the read, and no
// read skips records. All methods may be called concurrently.
package remote
