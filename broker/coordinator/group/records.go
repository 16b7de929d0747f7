package group

import (
	"encoding/binary"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Key versions in __consumer_offsets. The key version identifies the record type.
const (
	keyOffsetV0 = 0 // legacy, read only
	keyOffset   = 1
)

// Value versions that the coordinator writes. Kafka 4.4 writes the same versions at every
// metadata.version that it supports.
const (
	offsetValueRetention = 1 // the commit has its own retention time (OffsetCommit 2 to 4)
	offsetValue          = 4
)

// offsetValueMax is the highest value version that the coordinator can read.
const offsetValueMax = 4

// appendOffsetKey appends the key of a committed offset:
//
//	version int16 = 1, group string, topic string, partition int32
//
// where a string is an int16 length and the bytes.
func appendOffsetKey(b []byte, group, topic string, partition int32) []byte {
	b = binary.BigEndian.AppendUint16(b, keyOffset)
	b = appendString(b, group)
	b = appendString(b, topic)
	return binary.BigEndian.AppendUint32(b, uint32(partition))
}

// appendOffsetValue appends a committed offset. Version 4:
//
//	version int16 = 4, offset int64, leader epoch int32, metadata (uvarint
//	length + 1, bytes), commit time int64, tags: none or topic id (tag 0)
//
// and version 1, for a commit with its own retention:
//
//	version int16 = 1, offset int64, metadata string, commit time int64, expire time int64, topic id
//
// Kafka's version 1 ends before the topic ID. Its readers ignore the rest.
func appendOffsetValue(b []byte, c committed) []byte {
	if c.expires() >= 0 {
		b = binary.BigEndian.AppendUint16(b, offsetValueRetention)
		b = binary.BigEndian.AppendUint64(b, uint64(c.offset))
		b = appendString(b, c.metadata())
		b = binary.BigEndian.AppendUint64(b, uint64(c.commitTime))
		b = binary.BigEndian.AppendUint64(b, uint64(c.expires()))
		return append(b, c.topicID[:]...)
	}
	b = binary.BigEndian.AppendUint16(b, offsetValue)
	b = binary.BigEndian.AppendUint64(b, uint64(c.offset))
	b = binary.BigEndian.AppendUint32(b, uint32(c.leaderEpoch))
	b = binary.AppendUvarint(b, uint64(len(c.metadata()))+1)
	b = append(b, c.metadata()...)
	b = binary.BigEndian.AppendUint64(b, uint64(c.commitTime))
	if c.topicID.IsZero() {
		return append(b, 0)
	}
	b = append(b, 1, 0, byte(len(c.topicID)))
	return append(b, c.topicID[:]...)
}

func appendString(b []byte, s string) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(len(s)))
	return append(b, s...)
}

// offsetTombstone returns the record that removes a committed offset.
func offsetTombstone(group, topic string, partition int32) coord.Record {
	return coord.Record{Key: appendOffsetKey(make([]byte, 0, 10+len(group)+len(topic)), group, topic, partition)}
}

// topicIDOf returns the topic ID to store with an offset of the named topic.
func (m *Machine) topicIDOf(name string) kafka.UUID {
	id, _ := m.step.Cluster.ID(name)
	return id
}
