package sdk

import (
	"context"
	"log/slog"
	"time"

	"github.com/moldau/moldau/internal/base/budget"
)

// Kind is the type of a connector: source or sink.
type Kind string

// Connector types.
const (
	Source Kind = "source"
	Sink   Kind = "sink"
)

// Connector defines a connector plugin.
type Connector struct {
	// Name is the value of connector.class that selects this connector, such as file-source.
	Name string
	// Classes lists the Java connector classes whose configurations this connector also accepts.
	Classes []string
	About   string
	Kind    Kind
	Config  []Key
	// NoEffect lists the properties of the Java connectors that are harmless to ignore, for
	// example because they concern only the JVM or a license. The worker accepts them with a
	// warning. A name that ends with a dot matches all properties with that prefix.
	NoEffect []string
	// Always maps properties of the Java connectors to the one value that describes this
	// connector's fixed behavior. The worker accepts that value and rejects any other.
	Always map[string]string
	// Accepts reports whether an unlisted property belongs to a family of properties that the
	// connector supports. It may be nil.
	Accepts func(key string) bool
	// Adapt adds the defaults of a Java class to values, where they differ from this connector's
	// defaults. It may be nil.
	Adapt func(class string, values map[string]string)
	// Paths returns the files and directories of the worker that a configuration names, in addition to the
	// properties with Key.Path. The configuration may be invalid. Paths must not access files, and may be nil.
	Paths func(c *Config) []Path
	// Check validates the configuration as a whole: whether the properties are consistent, whether
	// the server is reachable, and whether permissions are missing. Each Problem names the property
	// that it concerns. Check may be nil.
	Check func(ctx context.Context, c *Config) []Problem
	// Warn returns warnings about a configuration that has passed Check, such as a filter that
	// matches no table yet. The worker logs them and starts the connector. Warn may be nil.
	Warn func(ctx context.Context, c *Config) []Problem
	// Tasks divides the work among at most max tasks, like Connector.taskConfigs in Kafka Connect.
	// Each returned map overrides the connector's properties for one task. If Tasks is nil, a
	// source has one task and a sink has max tasks.
	Tasks func(ctx context.Context, c *Config, max int) ([]map[string]string, error)
	// Copy returns where a sink keeps the rows of a topic. It must not access the destination. It is nil for a sink
	// that stores the records themselves.
	Copy func(c *Config, topic string) Copy
	// OpenSource and OpenSink start a task. Set the function that matches Kind.
	OpenSource func(ctx context.Context, t *Task) (SourceTask, error)
	OpenSink   func(ctx context.Context, t *Task) (SinkTask, error)
}

// SourceTask reads records from an external system. The worker calls one method at a time.
type SourceTask interface {
	// Poll returns the next records. If there are none, it waits, either with Task.Sleep or on the
	// server. It must return an empty result periodically, and when ctx is done.
	Poll(ctx context.Context) ([]Record, error)
	// Commit receives the latest stored offsets, keyed by PartitionKey. The external system may
	// discard all data before these offsets.
	Commit(ctx context.Context, stored map[string]map[string]any) error
	// Close stops the task.
	Close() error
}

// Ending is an optional interface for source tasks. By default, an empty Poll means that the source
// is caught up, and a non-empty Poll means that there may be more records. Implement Ending if that
// is not true of your source.
type Ending interface {
	// AtEnd reports whether the last Poll read all remaining data. The worker calls it only when it
	// is waiting for the source to catch up.
	AtEnd(ctx context.Context) (bool, error)
}

// Acknowledging is an optional interface for source tasks whose external system stops sending until
// Commit has acknowledged the earlier records.
type Acknowledging interface {
	// CommitDue reports whether the task waits for Commit. The worker calls it after each Poll. If
	// the result is true, the worker waits until Kafka has the records, stores their offsets and
	// calls Commit, regardless of offset.flush.interval.ms.
	CommitDue() bool
}

// Confirming is an optional interface for Acknowledging sources that do not need their stored offsets
// to resume. It halves the time until the external system receives an acknowledgement.
// The worker still stores the offsets immediately after a Poll that returns a record without a topic.
type Confirming interface {
	// Confirm reports that Kafka has all records that Poll has returned. If CommitDue is true, the
	// worker calls Confirm instead of storing the offsets immediately.
	Confirm(ctx context.Context) error
}

// SinkTask writes records to an external system. The worker calls one method at a time, unless the task
// implements Concurrent.
type SinkTask interface {
	// Put receives the next records, in offset order within each partition. If Put fails after it
	// has written some records, it should wrap the error with Partly. After any other error that is
	// not retriable, the worker commits only offsets that Flush returns explicitly.
	//
	// The worker cancels ctx when the task stops or may have lost its partitions. Put and Flush must
	// then stop writing.
	Put(ctx context.Context, records []Record) error
	// Flush writes the records that Put has buffered. It returns, for each partition, the offset
	// from which to resume after a restart. A nil map means that all records passed to Put are
	// durable. After an error that is not retriable, the worker commits nothing more. If the
	// destination confirms records late, return the offsets that are confirmed instead of waiting.
	Flush(ctx context.Context) (map[TopicPartition]int64, error)
	// Close stops the task. Records that were not flushed are delivered again.
	Close() error
}

// Concurrent is an optional interface for sink tasks that wait for each request. The worker divides a batch by
// partition, and calls Put for the parts at the same time. No partition is in two concurrent calls. No other method
// runs during those calls, except Verify if a call uses Task.VerifyWrites.
type Concurrent interface {
	// PutsMax returns the maximum number of concurrent calls of Put.
	PutsMax() int
}

// Drainer is an optional interface for sink tasks whose Flush can leave records unconfirmed.
type Drainer interface {
	// Drain makes all buffered records durable, regardless of the sink's thresholds. The worker calls
	// it before Flush when a run ends because no records remain.
	Drain(ctx context.Context) error
}

// PartitionCloser is an optional interface for sink tasks that keep state for each partition.
type PartitionCloser interface {
	// ClosePartitions is called when partitions are revoked or lost, like SinkTask.close in Kafka
	// Connect. The worker calls Flush first, unless there is no time for it.
	ClosePartitions(partitions []TopicPartition)
}

// Offset is the position from which to resume in one source partition.
type Offset struct {
	Partition map[string]any `json:"partition"`
	Offset    map[string]any `json:"offset"`
}

// Task is the context of a running task. It corresponds to SourceTaskContext and SinkTaskContext in
// Kafka Connect.
type Task struct {
	Connector string
	ID        int
	Config    *Config
	Logger    *slog.Logger
	// Standalone is set if the task runs outside a worker group. Other hosts may then run a connector with the
	// same name at the same time, and store offsets under that name.
	Standalone bool
	// Now returns the current time.
	Now func() time.Time
	// Sleep waits for d. It returns false as soon as ctx is done.
	Sleep func(ctx context.Context, d time.Duration) bool
	// Offset returns the stored offset of a source partition, or nil if there is none.
	Offset func(partition map[string]any) map[string]any
	// Offsets returns all stored offsets of the connector. It is for sources whose partitions can
	// be renamed.
	Offsets func() []Offset
	// HasRun reports whether the connector has used a topic. Only a distributed worker knows that. It may be nil.
	HasRun func() bool
	// UsedTopics returns the topics that a source has written, even before a reset of its offsets. It omits them if a
	// transform may have chosen their names. Only a distributed worker knows them. It may be nil.
	UsedTopics func() []string
	// EarlierRecords reports who has written the records of the topic that a source's record would reach after the
	// transforms. Call it only from Poll. It may be nil.
	EarlierRecords func(ctx context.Context, topic string) (Writer, error)
	// MayRollBack reports whether the cluster can still return to version 0.5.0. It may be nil.
	MayRollBack func(ctx context.Context) (bool, error)
	// Reject reports a record that cannot be processed, like ErrantRecordReporter in Kafka Connect.
	// If errors are tolerated, Reject returns nil. The worker then counts and logs the record, and
	// writes a sink record to the dead-letter topic, if one is configured, before it commits the
	// record's offset. Otherwise Reject returns the error with which the task must fail. If the task
	// ignores that error, the worker fails the task and commits no offset past the record.
	Reject func(ctx context.Context, r Record, reason error) error
	// ConfirmAssignment asks the group coordinator whether a sink task still owns its partitions,
	// and returns an error if it does not. A task that was paused for a long time may have lost them.
	// Call it only from Put or Flush, and return or wrap its error. It may be nil.
	ConfirmAssignment func(ctx context.Context) error
	// Verify implements VerifyWrites. It may be nil.
	Verify func(ctx context.Context, all bool) error
	// Memory is the budget of the worker. Only the built-in connectors can use it. It may be nil.
	Memory *budget.Budget
	// Observer receives the calls of SetGauge, Skip, Retrying and ReportProblem. It may be nil.
	Observer Observer
}
