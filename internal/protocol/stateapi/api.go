// Package stateapi defines the tagged field of CreateTopics with which a service declares that a topic holds
// its state (ADR 0081).
//
// The controller remembers the name of such a topic, whether the request creates it or finds it. After the
// topic's deletion, it rejects a creation that has the field with UNKNOWN_TOPIC_OR_PARTITION. A creation
// without the field is not affected. Apache Kafka ignores the field.
//
// In DescribeCluster, the field requests the list of these topics.
package stateapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// EntryPrefix and the name of a state topic form the key of the metadata entry that outlives the topic.
const EntryPrefix = extension.EntryStateTopicPrefix

// Declare adds the field to a topic of a request.
func Declare(t *kmsg.CreateTopicsRequestTopic) { t.UnknownTags.Set(extension.TagStateTopic, nil) }

// Declared reports whether a topic of a request has the field.
func Declared(t *kmsg.CreateTopicsRequestTopic) bool {
	return extension.Has(&t.UnknownTags, extension.TagStateTopic)
}
