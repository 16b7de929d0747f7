package shard

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// coordinatorKind returns the kind of coordinator that a topic hosts, or nil. If the topic
// is not in Coordinators, it builds the kind from the deprecated fields.
func (c *Config) coordinatorKind(topic string) *coord.Kind {
	if kind := c.Coordinators.Of(topic); kind != nil || c.NewCoordinator == nil {
		return kind
	}
	newMachine := c.NewCoordinator(topic)
	if newMachine == nil {
		return nil
	}
	return &coord.Kind{
		Topic: topic, New: newMachine, LoadBytes: c.LoadBytes, CommitTimeout: c.CommitTimeout, Codec: c.Compression,
		Refuse: func(req kmsg.Request, code kafka.ErrorCode) kmsg.Response { return newMachine().Refuse(req, code) },
	}
}

// CompactionNotServed was the event for a compacted topic on a broker without log compaction.
//
// Deprecated: The broker supports log compaction and never emits this event.
type CompactionNotServed struct{ Topic string }

// Kind returns the name of the event.
func (CompactionNotServed) Kind() string { return "compaction-not-served" }

// Level returns slog.LevelWarn.
func (CompactionNotServed) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the topic name.
func (e CompactionNotServed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic)}
}
