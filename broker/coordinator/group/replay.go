package group

import (
	"encoding/binary"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Replay applies one record from the log. It counts and skips records of unknown types.
// If a record cannot be decoded, Replay counts it, returns an error and
// leaves the state unchanged.
func (m *Machine) Replay(rec coord.Record, offset int64) error {
	if invariant.Enabled {
		m.auditReplay(nil, rec)
	}
	known, err := m.replay(rec)
	if err != nil {
		m.unreadable++
		return fmt.Errorf("group coordinator record at offset %d: %w", offset, err)
	}
	if !known {
		m.unknown++
	}
	return nil
}

func (m *Machine) replay(rec coord.Record) (known bool, err error) {
	if len(rec.Key) < 2 {
		return false, fmt.Errorf("key: %w", kafka.ErrShort)
	}
	recordType, key := int16(binary.BigEndian.Uint16(rec.Key)), rec.Key[2:]
	if recordType == keyOffsetV0 || recordType == keyOffset {
		return true, m.replayOffset(key, rec.Value)
	}
	for _, t := range m.types {
		if known, err := t.Replay(recordType, key, rec.Value); known {
			return true, err
		}
	}
	return false, nil
}

func (m *Machine) replayOffset(key, value []byte) error {
	k, err := decodeOffsetKey(key)
	if err != nil {
		return err
	}
	g := m.groups[string(k.group)]
	topic, used := m.names.find(k.topic)
	if g != nil {
		g.supersede(string(k.topic), k.partition, newest)
	}
	if value == nil {
		if g != nil && used {
			m.removeOffset(g, topic, k.partition)
		}
		return nil
	}
	c, err := decodeOffsetValue(value)
	if err != nil {
		return err
	}
	if g == nil {
		g = m.create(string(k.group))
	}
	if !used {
		topic = string(k.topic)
	}
	m.setOffset(g, topic, k.partition, c)
	return nil
}
