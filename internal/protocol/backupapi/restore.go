package backupapi

import (
	"fmt"
	"net/url"

	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// PlanRequest starts the planning of a topic's restore, or polls the planning with the same ID.
type PlanRequest struct {
	ID uint64 `json:"id"`
	// Start is set only in the first request.
	Start bool   `json:"start,omitempty"`
	Topic string `json:"topic"`
	// Point selects a restore point. If it is nil, the plan uses the newest one that has the topic and
	// is not after AtMs, where 0 means no limit.
	Point *Point `json:"point,omitempty"`
	AtMs  int64  `json:"atMs,omitempty"`
	// Groups adds the offsets of groups to the plan.
	Groups bool `json:"groups,omitempty"`
	// As and DryRun are for the audit log.
	As     string `json:"as"`
	DryRun bool   `json:"dryRun,omitempty"`
}

// Plan describes a topic in a restore point. The other fields are set only if it is Done.
type Plan struct {
	Done       bool              `json:"done"`
	Point      Point             `json:"point"`
	TopicID    string            `json:"topicId"`
	Replicas   int               `json:"replicas"`
	Configs    map[string]string `json:"configs"`
	Partitions []PlanPartition   `json:"partitions"`
	Offsets    []GroupOffset     `json:"groupOffsets,omitempty"`
	// Stale names the partitions that the plan needs, but that have an older state than Point.
	Stale []string `json:"stale,omitempty"`
}

// PlanPartition describes a partition with the offsets [Start, End).
type PlanPartition struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Bytes int64 `json:"bytes"`
	// Markers holds a batch for each offset from End on. They end the transactions that were committed,
	// but whose markers may not have reached the partition.
	Markers [][]byte `json:"markers,omitempty"`
}

// GroupOffset is a group's committed offset in a partition of the topic.
type GroupOffset struct {
	Group     string `json:"group"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// Read requests some consecutive batches of a partition, beginning with the one that contains Offset.
type Read struct {
	Point     Point  `json:"point"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
}

// Batches is the result of a Read.
type Batches struct {
	// Data is not encrypted.
	Data []byte `json:"data"`
}

// TopicRestore is what a topic records about its unfinished restore.
type TopicRestore struct {
	TopicID string
	Point   Point
	// At is the time by which the operator selected Point, as the operator gave it.
	At string
}

// Source returns the topic's value of mirrorapi.SourceConfig.
func (r TopicRestore) Source() string {
	generation := fmt.Sprintf("%d-%d-at=%s", r.Point.Sequence, r.Point.TimeMs, url.QueryEscape(r.At))
	return mirrorapi.Source{ClusterID: mirrorapi.BackupSource, TopicID: r.TopicID, Generation: generation}.String()
}

// ParseTopicRestore is the inverse of TopicRestore.Source. It sets only the sequence number and the
// time of the restore point.
func ParseTopicRestore(text string) (r TopicRestore, ok bool) {
	source := mirrorapi.ParseSource(text)
	var rest string
	_, err := fmt.Sscanf(source.Generation, "%d-%d-%s", &r.Point.Sequence, &r.Point.TimeMs, &rest)
	values, _ := url.ParseQuery(rest) // the comparison finds an invalid value
	r.TopicID, r.At = source.TopicID, values.Get("at")
	return r, err == nil && r.Source() == text
}
