// Package storeapi defines the requests that repair a cluster's object store (ADR 0083). They have
// the envelope of package operation, and require Alter on the cluster.
package storeapi

import (
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/operation"
)

// The requests. Each concerns the broker that receives it.
const (
	OpReplace operation.Op = extension.OpStoreReplace // takes a Replace; returns a Replacement
	OpRebuild operation.Op = extension.OpStoreRebuild // takes a Rebuild; returns a Rebuilt
)

// Replace makes the broker's store the cluster's store.
type Replace struct {
	// Execute is false if the request must change nothing.
	Execute bool `json:"execute"`
}

// Replacement describes the state before a replacement.
type Replacement struct {
	// Store is the location of the broker's store.
	Store string `json:"store"`
	// Current reports that it already is the cluster's store.
	Current bool `json:"current"`
	// Oldest and Newest delimit the restore points that are lost. Both are nil if there are none.
	Oldest *backupapi.Point `json:"oldestLostPoint,omitempty"`
	Newest *backupapi.Point `json:"newestLostPoint,omitempty"`
	// Partitions lists the tiered partitions.
	Partitions []TopicPartition `json:"partitions,omitempty"`
}

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// Rebuild starts a rebuild on the partition's leader, or polls an identical request.
type Rebuild struct {
	TopicPartition
	// ID identifies the command. An execution does not read the objects that its plan has checked.
	ID      uint64 `json:"id"`
	Execute bool   `json:"execute"`
	// Quick trusts the objects that the manifest names, if the store lists them with the right size.
	Quick bool `json:"quick"`
}

// Range is the offsets in [From, To).
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Rebuilt is the plan or the result of a rebuild.
type Rebuilt struct {
	TopicPartition
	// Done is false while the broker is working. The other fields are then empty.
	Done bool `json:"done"`
	// Intact reports that nothing needs to change.
	Intact bool `json:"intact"`
	// Kept, Copied and Uploaded count the offsets that stay in their objects, that are copied from
	// objects which no manifest names, and that are uploaded from the leader's disk.
	Kept     int64 `json:"kept"`
	Copied   int64 `json:"copied"`
	Uploaded int64 `json:"uploaded"`
	// Lost lists the offsets whose records the partition does not have afterwards.
	Lost []Range `json:"lost,omitempty"`
	// SetAside lists those of them that the store has, but for which the partition has no place. The
	// rebuild keeps them as segments whose names begin with SetAsideIn.
	SetAside   []Range `json:"setAside,omitempty"`
	SetAsideIn string  `json:"setAsideIn,omitempty"`
}
