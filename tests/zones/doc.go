// Package zones tests replication through the object store, and leaders that prefer racks, with real processes
// in three racks. All its tests are heavy.
//
// Package convert tests the export of such topics to Kafka, and package apply tests their files.
package zones
