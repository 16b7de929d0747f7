// Package crosszone measures replication through the object store, on three test hosts in three racks.
//
// The store is MinIO, behind a proxy that adds the latency of a cloud's store. The kernel counts the bytes between the
// hosts. The tests have time limits, so they run only with `make cross-zone`, which needs an idle machine.
package crosszone
