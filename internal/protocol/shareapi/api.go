// Package shareapi defines the tagged field of DescribeShareGroupOffsets with which a client asks the
// leader of a partition for a share group's in-flight records. Only the leader knows them, because locks
// are not stored. The response has no offsets. Apache Kafka and earlier releases ignore the field.
package shareapi

import (
	"encoding/binary"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// InFlight counts the records of a share partition that are neither available nor complete.
type InFlight struct {
	Acquired  int64 `json:"acquired"`  // locked by a member
	Delayed   int64 `json:"delayed"`   // waiting for their delivery time
	Archiving int64 `json:"archiving"` // waiting for the dead-letter topic
	// Order is nil unless the group is ordered by key, and members fetch from the partition.
	Order *Order `json:"order,omitempty"`
}

// Request adds the field to a request.
func Request(r *kmsg.DescribeShareGroupOffsetsRequest) {
	r.UnknownTags.Set(extension.TagShareInFlight, nil)
}

// Requested reports whether a request has the field.
func Requested(r *kmsg.DescribeShareGroupOffsetsRequest) bool {
	return extension.Has(&r.UnknownTags, extension.TagShareInFlight)
}

// AddTo stores the counts in the tags of a response's partition.
func (f InFlight) AddTo(tags *kmsg.Tags) {
	var value []byte
	for _, n := range []int64{f.Acquired, f.Delayed, f.Archiving} {
		value = binary.BigEndian.AppendUint64(value, uint64(n))
	}
	tags.Set(extension.TagShareInFlight, value)
	if f.Order != nil {
		value, _ = json.Marshal(f.Order) // the type has only numbers and text
		tags.Set(extension.TagShareOrder, value)
	}
}

// Parse returns the counts in the tags of a response's partition, or nil if there are none.
func Parse(tags *kmsg.Tags) (f *InFlight) {
	var order *Order
	tags.Each(func(key uint32, value []byte) {
		if key == extension.TagShareOrder && json.Unmarshal(value, &order) != nil {
			order = nil
		}
		if key == extension.TagShareInFlight && len(value) >= 3*8 {
			at := func(i int) int64 { return int64(binary.BigEndian.Uint64(value[8*i:])) }
			f = &InFlight{Acquired: at(0), Delayed: at(1), Archiving: at(2)}
		}
	})
	if f != nil {
		f.Order = order
	}
	return f
}
