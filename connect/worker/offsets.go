package worker

import (
	"encoding/json"
	"fmt"
	"sync"

	"github.com/moldau/moldau/connect/internal/journal"
	"github.com/moldau/moldau/connect/sdk"
)

// Offsets holds the offsets of all source connectors, as stored in the connect-offsets topic:
//
//	["connector",{"filename":"a.txt"}] → {"position":42}
type Offsets struct {
	mu    sync.Mutex
	known map[string]map[string]*storedOffset // by connector and PartitionKey
}

type storedOffset struct {
	sdk.Offset
	key string // as written; another worker may order the fields differently
}

// NewOffsets returns an empty Offsets. Take fills it.
func NewOffsets() *Offsets { return &Offsets{known: map[string]map[string]*storedOffset{}} }

// Take applies a record of the offsets topic. It is the journal's callback.
func (o *Offsets) Take(key, value []byte, _ int64) {
	parsed, err := sdk.ParseJSON(key)
	parts, ok := parsed.([]any)
	if err != nil || !ok || len(parts) != 2 {
		return
	}
	connector, _ := parts[0].(string)
	partition, _ := parts[1].(map[string]any)
	at := sdk.PartitionKey(partition)
	o.mu.Lock()
	defer o.mu.Unlock()
	if value == nil {
		delete(o.known[connector], at)
		return
	}
	offset, err := sdk.ParseJSON(value)
	where, ok := offset.(map[string]any)
	if err != nil || !ok {
		return
	}
	if o.known[connector] == nil {
		o.known[connector] = map[string]*storedOffset{}
	}
	o.known[connector][at] = &storedOffset{sdk.Offset{Partition: partition, Offset: where}, string(key)}
}

// Of returns the offsets of a connector, sorted by source partition.
func (o *Offsets) Of(connector string) []sdk.Offset {
	o.mu.Lock()
	defer o.mu.Unlock()
	out := []sdk.Offset{}
	for _, key := range sdk.SortedKeys(o.known[connector]) {
		out = append(out, o.known[connector][key].Offset)
	}
	return out
}

// lookup returns the offset of a source partition, or nil.
func (o *Offsets) lookup(connector string, partition map[string]any) map[string]any {
	o.mu.Lock()
	defer o.mu.Unlock()
	if s := o.known[connector][sdk.PartitionKey(partition)]; s != nil {
		return s.Offset.Offset
	}
	return nil
}

// Entry returns the record that stores an offset. A nil offset yields a tombstone.
func (o *Offsets) Entry(connector string, at sdk.Offset) (journal.Entry, error) {
	partition := sdk.PartitionKey(at.Partition)
	o.mu.Lock()
	key := ""
	if s := o.known[connector][partition]; s != nil {
		key = s.key
	}
	o.mu.Unlock()
	if key == "" {
		key = "[" + string(sdk.AppendQuoted(nil, connector)) + "," + partition + "]"
	}
	if at.Offset == nil {
		return journal.Entry{Key: key}, nil
	}
	value, err := json.Marshal(at.Offset)
	if err != nil {
		return journal.Entry{}, fmt.Errorf("encode the offset of %s: %w", partition, err)
	}
	return journal.Entry{Key: key, Value: value}, nil
}
