package shareapi

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// DeadLetterSuffix ends the name of a default dead-letter topic. A suffix keeps that topic within the
// tenant and the prefixed ACLs of its source.
const DeadLetterSuffix = "-share-dlq"

// The ends of the names of the headers that identify the record of a dead letter without a copy. A recreated
// topic or a truncated log can have another record at the same offset.
const (
	DeadLetterTopicID   = "moldau.topic.id"  // in base64url, as Kafka prints it
	DeadLetterTimestamp = "moldau.timestamp" // in milliseconds
)

// topicNameMax is the maximum length of a topic name.
const topicNameMax = 249

// DeadLetterTopic returns the topic for the dead letters of a source, if a share group names none.
func DeadLetterTopic(source string) string {
	name := source
	if strings.HasPrefix(name, "__") { // the result must not look like an internal topic
		name = "internal" + name
	}
	if len(name)+len(DeadLetterSuffix) <= topicNameMax {
		return name + DeadLetterSuffix
	}
	end := fmt.Sprintf("-%08x%s", crc32.ChecksumIEEE([]byte(source)), DeadLetterSuffix)
	return name[:topicNameMax-len(end)] + end
}

// DeadLetterSource returns the topic whose records a default dead-letter topic may copy. Whatever restricts
// the readers of that source must also restrict those of the copies.
func DeadLetterSource(topic string) (source string, ok bool) {
	return strings.CutSuffix(topic, DeadLetterSuffix)
}
