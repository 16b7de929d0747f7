// Package objectstore defines the scenarios of tiered storage, and of replication through the object store.
package objectstore
