package shareapi

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// DeadLetterSuffix ends the name of a default dead-letter topic. A suffix keeps that topic within the
// tenant and the prefixed ACLs of its source.
const DeadLetterSuffix = "-share-dlq"

// DeadLetterTimestamp ends the name of the header with the timestamp of the failed record, in milliseconds. It
// tells that record from another one at the same offset, as in a recreated topic.
const DeadLetterTimestamp = "moldau.timestamp"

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
