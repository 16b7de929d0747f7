package engine

import "regexp"

// Header is a header of a record.
type Header struct {
	Key   string
	Value []byte
}

// Message is a record in bytes.
type Message struct {
	Topic     string
	Partition int32 // of output: negative is by the hash of the key
	Offset    int64
	Key       []byte
	Value     []byte
	Time      int64 // milliseconds since 1970
	Headers   []Header
	Skip      bool // nothing to process, such as the end of a transaction: its offset counts
	cause     Cause
}

// Plan is a topology that was built.
type Plan struct {
	App      string
	Subs     []*Sub
	Globals  []*StoreSpec // Topic is the one that the store is a copy of
	Together []Together
	// OnFailure decides about a record that fails; nil stops the task.
	OnFailure func(Failure) Decision
	// DeadLetters is the topic of records for which OnFailure says so.
	DeadLetters string
	// Retries is how often a task itself repeats, at once, what failed temporarily. It is for
	// tests; an application pauses instead.
	Retries int
}

// Sub is a part of a topology that is connected without a topic in between. Its
// tasks are numbered by partition.
type Sub struct {
	ID      int
	Sources []*Source
	Sinks   []string
	Stores  []*StoreSpec
	Nodes   []Node
}

// Node is an operator, for people.
type Node struct {
	Name, Op, Where string
	From            []string
	Stores          []string
	Topic           string
}

// Source is a topic that a part reads.
type Source struct {
	Topic string
	// Match is for a source that reads all topics that match; Topic is then the pattern,
	// until Matched puts the topics in its place.
	Match *regexp.Regexp
	// Internal topics are made by the application, with Partitions partitions, or
	// as many as the part has that writes them.
	Internal   bool
	Partitions int32
	Layout     string // of an internal topic, as that of a store
	Open       func(*Task) func(*Message)
	// TimeOf finds the time by which a task orders the record among those of its other
	// sources; nil takes the timestamp. It panics only with an error that is Blameless.
	TimeOf func(*Message) int64
	// Retimed says that operators give each record another time, so its timestamp need not be valid.
	Retimed bool
}

// Together is a group of topics that need the same number of partitions, because
// an operator joins them.
type Together struct {
	Op, Where string
	Topics    []string
	// Unless names a changelog. If it exists, the application has run with these topics before,
	// which is right where they share no keys, and it may go on.
	Unless string
}

// Store returns the spec of a store and the part it belongs to; the part is nil for
// global stores.
func (p *Plan) Store(name string) (*StoreSpec, *Sub) {
	for _, sub := range p.Subs {
		for _, s := range sub.Stores {
			if s.Name == name {
				return s, sub
			}
		}
	}
	for _, s := range p.Globals {
		if s.Name == name {
			return s, nil
		}
	}
	return nil, nil
}
