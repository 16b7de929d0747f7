package tables

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/moldau/moldau/connect/internal/journal"
)

// The keys of the catalog's topic. tableKeyPrefix continues with the table's UUID.
const ownerKey, tableKeyPrefix = "owner", "table-"

// table is the record of a table. It is immutable.
type table struct {
	UUID      string `json:"-"`
	Name      string `json:"name"` // the levels of the namespace and the table, separated by dots
	Connector string `json:"connector"`
	Version   int64  `json:"version"`
	File      string `json:"file"` // the location of the current metadata
	// Topics holds the digest of the ID of each topic whose records the table has received.
	Topics    map[string]int64 `json:"topics"`
	UpdatedMs int64            `json:"updatedMs"`
	Rows      int64            `json:"rows"`
	DataFiles int64            `json:"dataFiles"`
	Bytes     int64            `json:"bytes"`
	// MissingOffsets is the number of offsets that were deleted before the table received them.
	MissingOffsets int64 `json:"missingOffsets,omitempty"`
	// Dropped means that the table's files are being deleted.
	Dropped bool `json:"dropped,omitempty"`
}

// tableOf returns the record of a metadata file.
func tableOf(m *metadata, version int64, file string) *table {
	t := &table{
		UUID: m.UUID, Name: m.Properties[nameProperty], Connector: m.Properties[connectorProperty],
		Version: version, File: file, Topics: m.topics(), UpdatedMs: m.LastUpdatedMs,
		MissingOffsets: m.missingOffsets(),
	}
	if head := m.snapshot(m.Refs[mainBranch].SnapshotID); head != nil { // the totals are only displayed
		t.Rows = head.number(RowsKey)
		t.DataFiles = head.number("total-data-files")
		t.Bytes = head.number("total-files-size")
	}
	return t
}

func (t *table) namespace() string { return t.Name[:max(strings.LastIndexByte(t.Name, '.'), 0)] }

func (t *table) entry() journal.Entry { return entryOf(tableKeyPrefix+t.UUID, t) }

func (t *table) tombstone() journal.Entry { return journal.Entry{Key: tableKeyPrefix + t.UUID} }

func entryOf(key string, record any) journal.Entry {
	value, _ := json.Marshal(record) // the records have only strings and numbers
	return journal.Entry{Key: key, Value: value}
}

// state holds the content of the catalog's topic.
type state struct {
	mu     sync.Mutex
	owner  ownerRecord
	tables map[string]*table // by UUID
	// damaged holds the keys whose last record is invalid.
	damaged map[string]bool
}

// Take applies a record of the catalog's topic.
func (c *Catalog) Take(key, value []byte, _ int64) {
	s := &c.state
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.damaged, string(key))
	var record any
	if id, isTable := strings.CutPrefix(string(key), tableKeyPrefix); isTable {
		if delete(s.tables, id); value != nil {
			s.tables[id] = &table{UUID: id}
			record = s.tables[id]
		}
	} else if string(key) == ownerKey {
		s.owner = ownerRecord{}
		record = &s.owner
	}
	if record != nil && value != nil && json.Unmarshal(value, record) != nil {
		s.damaged[string(key)] = true
	}
}

// check returns an error if the topic has an invalid record.
func (s *state) check() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.damaged) == 0 {
		return nil
	}
	return fmt.Errorf("the record %.100s in the catalog's topic is invalid: %s",
		slices.Sorted(maps.Keys(s.damaged))[0], recoverRemedy)
}

func (s *state) currentOwner() ownerRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.owner
}

// all returns the tables in the order of their names.
func (s *state) all() []*table {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.tables), func(a, b *table) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.UUID, b.UUID))
	})
}

// withUUID returns a table, or nil.
func (s *state) withUUID(id string) *table {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tables[id]
}

// named returns a table, or nil. The table may be dropped.
func (s *state) named(name string) *table {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tables { //det:ok the names are unique
		if t.Name == name {
			return t
		}
	}
	return nil
}
