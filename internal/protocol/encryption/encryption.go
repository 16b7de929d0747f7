// Package encryption defines how clients manage a cluster's encryption at rest. Clients use
// DescribeConfigs and IncrementalAlterConfigs with a resource type of Moldau's own, so both require
// their usual permission on the cluster. The broker that receives a request handles it.
package encryption

import "github.com/moldau/moldau/internal/protocol/extension"

// ResourceType is the config resource type. Kafka has no such type. The resource name is empty,
// except for RotateTopic and Shred, where it is a topic's name.
const ResourceType = extension.ResourceEncryption

// The names that DescribeConfigs accepts. Each value is JSON.
const (
	// DescribeStatus returns a Status. It is the default.
	DescribeStatus = "status"
	// DescribeLogs returns the broker's Logs.
	DescribeLogs = "logs"
	// DescribeScan is like DescribeLogs, but first starts a scan of the broker's logs.
	DescribeScan = "scan"
)

// The operations. IncrementalAlterConfigs starts one by setting its name to "true".
const (
	// RotateRing wraps a new ring key with the current master key.
	RotateRing = "rotate.ring"
	// RotateTopic gives a topic a new key.
	RotateTopic = "rotate.topic"
	// RotateTopics gives all topics new keys.
	RotateTopics = "rotate.topics"
	// Shred drops the keys of the deleted topics with a name.
	Shred = "shred"
	// Rewrite makes the broker encrypt its existing records with their topics' newest keys.
	Rewrite = "rewrite"
)

// The values of Status.State.
const (
	// Off means that the cluster has no key ring.
	Off = "off"
	// Pending means that a node has a master key, but that new records are not encrypted yet.
	Pending = "pending"
	// On means that all new records are encrypted.
	On = "on"
)

// Status describes the keys of a cluster.
type Status struct {
	State string `json:"state"`
	// Version numbers the key ring that is in use, and PendingVersion a newer ring that not all
	// brokers have opened. Zero means that there is none.
	Version        int64 `json:"version"`
	PendingVersion int64 `json:"pendingVersion"`
	// MasterKey identifies the master key that wraps the ring key, since RotatedMs.
	MasterKey string `json:"masterKey"`
	RotatedMs int64  `json:"rotatedMs"`
	// RetiredMasterKeys lists the master keys that wrapped earlier rings. They may be destroyed
	// once Waiting is empty.
	RetiredMasterKeys []string `json:"retiredMasterKeys"`
	// Mixed is set if topics existed before encryption started, so logs may contain plain records.
	Mixed bool `json:"mixed"`
	// Waiting lists the reasons why the latest change is not complete.
	Waiting  []string   `json:"waiting"`
	Nodes    []Node     `json:"nodes"`
	Shredded []Shredded `json:"shredded"`
}

// Node describes the keys of one node.
type Node struct {
	ID     int32 `json:"id"`
	Broker bool  `json:"broker"`
	// Version is the newest ring that the node has accepted, or 0 if it has reported none.
	Version int64 `json:"version"`
	// MasterKey protects the node's metadata log. It is empty unless the node is a controller.
	MasterKey string `json:"masterKey"`
	// Error is the reason why the node cannot use a key.
	Error string `json:"error"`
}

// The values of Shredded.State.
const (
	// Dropping means that the ring still contains the topic's keys.
	Dropping = "dropping keys"
	// NeedsMasterKey means that the current master key can open an old ring with the topic's keys.
	NeedsMasterKey = "needs a new master key"
	// Dropped means that only the master keys in Shredded.Destroy can recover the topic's keys.
	Dropped = "keys dropped"
)

// Shredded describes the shredding of a deleted topic.
type Shredded struct {
	Topic   string   `json:"topic"`
	ID      string   `json:"id"`
	State   string   `json:"state"`
	Destroy []string `json:"destroy"`
}

// Logs describes the encryption of the records that one broker stores.
type Logs struct {
	// Running is set during a scan or a rewrite. DoneBytes of its TotalBytes are then complete.
	Running    bool  `json:"running"`
	DoneBytes  int64 `json:"doneBytes"`
	TotalBytes int64 `json:"totalBytes"`
	// Rewritten is set once a rewrite has ended since the broker started.
	Rewritten bool `json:"rewritten"`
	// Scanned is set once a scan has completed since the broker started. The remaining fields are
	// the result of the latest scan.
	Scanned bool `json:"scanned"`
	// PlainBytes is the size of the unencrypted batches, and PlainTopics its share by topic.
	PlainBytes  int64            `json:"plainBytes"`
	PlainTopics map[string]int64 `json:"plainTopics"`
	// OutdatedBytes is the size of the batches that a rewrite would change.
	OutdatedBytes int64 `json:"outdatedBytes"`
	// UncheckedTieredBytes is the size of the tiered objects of the partitions that the broker leads,
	// unless a rewrite has checked them. A scan does not read objects.
	UncheckedTieredBytes int64 `json:"uncheckedTieredBytes"`
	// Error is the first failure of the latest scan or rewrite.
	Error string `json:"error"`
}
