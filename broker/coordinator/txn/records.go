package txn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// valueVersion is the value version that the coordinator writes. It has tagged fields, as in Kafka
// from transaction.version 1.
const valueVersion = 1

func appendKey(b []byte, id string) []byte {
	k := kmsg.TxnMetadataKey{TransactionalID: id}
	return k.AppendTo(b)
}

// recordOf returns the record of a transactional ID's current state.
func recordOf(x *transaction) coord.Record {
	v := kmsg.NewTxnMetadataValue()
	v.Version = valueVersion
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis = x.producerID, x.epoch, x.timeout
	v.State, v.LastUpdateTimestamp, v.StartTimestamp = kmsg.TransactionState(x.state), x.updateMs, x.startMs
	v.PreviousProducerID, v.NextProducerID, v.ClientTransactionVersion = x.previousID, x.nextID, int16(x.version)
	if x.state != Empty {
		v.Topics = []kmsg.TxnMetadataValueTopic{}
	} else if x.lastEpoch != none {
		v.UnknownTags.Set(extension.TagLastEpoch, binary.BigEndian.AppendUint16(nil, uint16(x.lastEpoch)))
	}
	for _, p := range x.partitions {
		if n := len(v.Topics); n == 0 || v.Topics[n-1].Topic != p.topic {
			v.Topics = append(v.Topics, kmsg.TxnMetadataValueTopic{Topic: p.topic})
		}
		topic := &v.Topics[len(v.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.index)
	}
	return coord.Record{Key: appendKey(nil, x.id), Value: v.AppendTo(nil)}
}

var errRecord = errors.New("unsupported record type")

// Replay implements coord.Machine.
func (m *Machine) Replay(rec coord.Record, _ int64) error {
	var k kmsg.TxnMetadataKey
	if err := k.ReadFrom(rec.Key); err != nil {
		return fmt.Errorf("transactional id key: %w", err)
	}
	if k.Version != 0 {
		return fmt.Errorf("key version %d: %w", k.Version, errRecord)
	}
	x := m.txns[k.TransactionalID]
	if rec.Value == nil {
		if x != nil {
			m.forget(x)
		}
		return nil
	}
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(rec.Value); err != nil {
		return fmt.Errorf("transactional id %q: %w", k.TransactionalID, err)
	}
	if v.Version < 0 || v.Version > valueVersion || v.State < 0 || State(v.State) >= states {
		return fmt.Errorf("transactional id %q: version %d, state %d: %w", k.TransactionalID, v.Version, v.State, errRecord)
	}
	if x == nil {
		x = m.create(k.TransactionalID)
	}
	m.in[x.state]--
	x.state = State(v.State)
	m.in[x.state]++
	x.lastEpoch = m.lastEpoch(&v)
	x.producerID, x.epoch, x.timeout = v.ProducerID, v.ProducerEpoch, v.TimeoutMillis
	x.previousID, x.nextID, x.version = v.PreviousProducerID, v.NextProducerID, int8(v.ClientTransactionVersion)
	x.startMs, x.updateMs, x.partitions = v.StartTimestamp, v.LastUpdateTimestamp, nil
	for i := range v.Topics {
		for _, p := range v.Topics[i].Partitions {
			x.partitions = append(x.partitions, partition{v.Topics[i].Topic, p})
		}
	}
	slices.SortFunc(x.partitions, comparePartitions)
	return nil
}

// lastEpoch derives transaction.lastEpoch from a transaction's record.
func (m *Machine) lastEpoch(v *kmsg.TxnMetadataValue) int16 {
	last := int16(none)
	switch ended := State(v.State) != Empty && State(v.State) != Ongoing && v.ClientTransactionVersion >= 2; {
	case ended && v.ProducerEpoch > 0:
		last = v.ProducerEpoch - 1
	case ended && v.PreviousProducerID != v.ProducerID:
		last = m.cfg.EpochLast
	case State(v.State) == Empty:
		v.UnknownTags.Each(func(tag uint32, b []byte) {
			if tag == extension.TagLastEpoch && len(b) == 2 {
				last = int16(binary.BigEndian.Uint16(b))
			}
		})
	}
	return last
}
