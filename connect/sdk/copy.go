package sdk

// Truncate marks a record that deletes all rows of a table. The worker writes such a record to every partition. A sink
// with a Copy receives it once, after the earlier rows of all partitions and before the later rows. The record's key is
// null, and its value is the change event. Other sinks receive that event as an ordinary record.
type Truncate struct {
	// Key is an arbitrary value with the schema of the table's keys, if it has keys. A source sets it. The worker
	// derives a key from it that compaction retains.
	Key Data
	// Unwrapped means that the other records of the topic are rows instead of change events.
	Unwrapped bool
	// Shared means that the destination may have rows that must remain.
	Shared bool
	// Ordered means that the worker has ordered a sink's record relative to the other partitions of its topic.
	Ordered bool
}

// Writer is the result of Task.EarlierRecords.
type Writer int

// The writers of a topic.
const (
	// NoWriter means that the topic has never had a record, or that only other connectors use it.
	NoWriter Writer = iota
	// OwnWriter means that this connector has used the topic, and no other one has.
	OwnWriter
	// UnknownWriter means that the records may be this connector's, or those of another program.
	UnknownWriter
)

// CopyMode describes how closely a destination follows its topic.
type CopyMode int

// The modes of a Copy.
const (
	// NoCopy is for a destination that stores the records themselves, such as an archive.
	NoCopy CopyMode = iota
	// Inserts is for a table that receives a row for each record.
	Inserts
	// Upserts is for a destination that has the latest row of each key, and does not delete rows.
	Upserts
	// Mirrors is for a destination that has the latest row of each key, and deletes rows.
	Mirrors
)

// CopyModeOf returns the mode of a table.
func CopyModeOf(upserts, deletes bool) CopyMode {
	switch {
	case deletes:
		return Mirrors
	case upserts:
		return Upserts
	}
	return Inserts
}

// Copy describes where a sink keeps the rows of a topic. The worker orders truncates and changes of the key format for
// such a sink, and stops it if it may have missed deletions.
type Copy struct {
	Mode CopyMode
	// Name is the table, collection, index or key prefix. Server distinguishes equal names, and is never shown.
	Name, Server string
	// NameOf is set if Name has placeholders for the fields of a change event. It returns the name for an event, or "".
	NameOf func(event any) string
	// Truncates means that Put empties the destination for a record with Truncate. Otherwise the task stops at such a
	// record until the user has done that.
	Truncates bool
	// Emptying tells how the user empties the destination, unless deleting its rows does that.
	Emptying string
	// TruncatesEnabled means that a property of the sink has the effect of truncate.enabled=true.
	TruncatesEnabled bool
	// IgnoresTombstones means that only a delete event deletes a row.
	IgnoresTombstones bool
	// AppliesPartial means that the sink writes only the changed fields of a record with PartialHeader.
	AppliesPartial bool
	// AppliesSuperseded means that the sink receives the events that lack values of a row which is deleted later.
	// Otherwise the worker skips them if the Mode is Mirrors.
	AppliesSuperseded bool
}
