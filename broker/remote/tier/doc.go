// Package tier moves the logs of tiered partitions to the object store (ADR 0041).
//
// A Service runs on each broker. One goroutine periodically looks at the replicas that the broker
// leads, and starts the work that is due:
//
//   - Changes that need only the controller: a partition's first root, and a higher log start
//     offset. They continue while the store is down.
//   - Jobs that need the store, at most one per partition. A job uploads objects, drops expired
//     objects from the manifest, commits the new root, and deletes the objects that no root names.
//
// Other goroutines verify the store's identity, remove the objects of deleted topics, and watch the
// free disk space. Package policy decides what is due, package format defines the objects, and package
// remote reads them.
//
// On request, a survey finds where a partition's offsets still exist and rebuilds its manifest (ADR 0083).
//
// Safety does not depend on time or on who believes to be the leader. The controller accepts a root
// only from the current leader and with the next sequence number. Each object's name contains the
// sequence number of the commit for which it was written. If a committed root has at least that
// number and does not name the object, no later root can name it, and any broker may delete it.
// Before a leader commits past an object that it did not write, it sets aside the records that only
// this object has.
package tier
