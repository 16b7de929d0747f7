package format

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
)

// Kind is the kind of an object, and the extension of its name.
type Kind string

// The kinds of objects.
const (
	KindData     Kind = "data"
	KindPage     Kind = "page"
	KindManifest Kind = "manifest"
)

// TopicPrefix returns the prefix of all objects of a topic.
func TopicPrefix(cluster string, topic kafka.UUID) string {
	return cluster + "/" + topic.String() + "/"
}

// Prefix returns the prefix of all objects of a partition.
func Prefix(cluster string, id kafka.TopicPartition) string {
	return TopicPrefix(cluster, id.Topic) + strconv.Itoa(int(id.Partition)) + "/"
}

// Name is the last element of an object's name.
type Name struct {
	Sequence int64  // of the commit for which the object was written
	Epoch    int32  // the writer's leader epoch
	Random   uint64 // differs for each attempt
	Offset   int64  // the first offset of a data object or a page, or the end offset of a manifest
	Kind     Kind
}

// String returns the name. Names sort by sequence number.
func (n Name) String() string {
	return fmt.Sprintf("%012d-%d-%016x-%d.%s", n.Sequence, n.Epoch, n.Random, n.Offset, n.Kind)
}

// ParseName parses the last element of a full name. ok is false if Name.String cannot return it.
func ParseName(full string) (n Name, ok bool) {
	last := full[strings.LastIndexByte(full, '/')+1:]
	_, err := fmt.Sscanf(last, "%d-%d-%x-%d.%s", &n.Sequence, &n.Epoch, &n.Random, &n.Offset, &n.Kind)
	known := n.Kind == KindData || n.Kind == KindPage || n.Kind == KindManifest
	return n, err == nil && known && n.String() == last
}
