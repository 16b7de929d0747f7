package mysql

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// version is the state of a table or a database from a binlog position onwards.
type version struct {
	// From holds the offset fields of the position.
	From map[string]any `json:"from"`
	// Table is nil if the object is dropped, or if its definition is not known.
	Table   *ddl.Table `json:"table,omitempty"`
	Dropped bool       `json:"dropped,omitempty"`
}

func (v *version) appliesAt(p binlog.Position) bool {
	from, err := positionOf(v.From)
	return err == nil && p.Includes(from)
}

// entry is the history of one table or database. It is the offset of a source partition of its own.
type entry struct {
	versions []version
	revision int64 // increases with each write
	// complete is set if the object did not exist before its first version.
	complete bool
}

// versionsMin is the number of versions that an entry retains, so that users can rewind the offset.
const versionsMin = 8

// history holds the definitions of tables at the connector's position.
//
// The worker does not store the offsets of several partitions atomically. If an entry is ahead of the
// position, restore discards its later versions. If an entry is behind, restore detects that from the
// revisions in the main offset, and marks the definition as unknown.
type history struct {
	prefix  string
	entries map[ddl.Name]*entry
	dirty   map[ddl.Name]bool

	confirmed   binlog.Position  // the position of the last stored offset
	unconfirmed map[string]int64 // the revisions that are written and not yet confirmed
	field       map[string]any   // caches unconfirmedField
}

func newHistory(prefix string) *history {
	return &history{prefix: prefix, entries: map[ddl.Name]*entry{}, dirty: map[ddl.Name]bool{}, unconfirmed: map[string]int64{}}
}

func (h *history) partition(name ddl.Name) map[string]any {
	return map[string]any{"server": h.prefix, "database": name.Database, "table": name.Table}
}

// restore loads the entries as they were at a position. revisions is the offset field revisionsName.
func (h *history) restore(offsets []sdk.Offset, at binlog.Position, revisions map[string]any) {
	h.confirmed = at
	for _, o := range offsets {
		database, ok := o.Partition["database"].(string)
		if !ok || o.Partition["server"] != h.prefix || o.Offset == nil {
			continue
		}
		table, _ := o.Partition["table"].(string)
		name, e := ddl.Name{Database: database, Table: table}, &entry{revision: debezium.Number(o.Offset, "revision"), complete: o.Offset["complete"] == true}
		text, _ := o.Offset["versions"].(string)
		if json.Unmarshal([]byte(text), &e.versions) != nil || e.revision < debezium.Number(revisions, name.String()) {
			e.versions, e.complete = nil, false
		}
		all := len(e.versions)
		e.versions = slices.DeleteFunc(e.versions, func(v version) bool { return !v.appliesAt(at) })
		if h.entries[name] = e; len(e.versions) < all || all == 0 {
			h.touch(name)
		}
	}
}

// lookup returns the current definition of an object, or nil. exists is false if the object is
// dropped or not tracked.
func (h *history) lookup(name ddl.Name) (t *ddl.Table, exists bool) {
	switch e := h.entries[name]; {
	case e == nil:
		return nil, false
	case len(e.versions) == 0:
		return nil, !e.complete
	default:
		last := &e.versions[len(e.versions)-1]
		return last.Table, !last.Dropped
	}
}

// names returns the sorted names of the objects that exist.
func (h *history) names() []ddl.Name {
	return slices.DeleteFunc(slices.SortedFunc(maps.Keys(h.entries), ddl.Name.Compare), func(name ddl.Name) bool {
		_, exists := h.lookup(name)
		return !exists
	})
}

// add appends a version that a statement has caused.
func (h *history) add(name ddl.Name, v version) {
	if h.entries[name] == nil {
		h.entries[name] = &entry{complete: true}
	}
	e := h.entries[name]
	e.versions = append(e.versions, v)
	for len(e.versions) > versionsMin && e.versions[1].appliesAt(h.confirmed) {
		e.versions, e.complete = e.versions[1:], false
	}
	h.touch(name)
}

// reset replaces the history of an object with one version. t may be nil.
func (h *history) reset(name ddl.Name, t *ddl.Table, at binlog.Position) {
	if h.entries[name] == nil {
		h.entries[name] = &entry{}
	}
	e := h.entries[name]
	e.versions, e.complete = []version{{From: positionFields(at), Table: t}}, false
	h.touch(name)
}

// forget removes an object from the history.
func (h *history) forget(name ddl.Name) {
	delete(h.entries, name)
	delete(h.unconfirmed, name.String())
	h.dirty[name], h.field = true, nil
}

func (h *history) touch(name ddl.Name) {
	e := h.entries[name]
	if e.revision++; e.revision > 1 { // a missing entry is recovered when its table is used
		h.unconfirmed[name.String()], h.field = e.revision, nil
	}
	h.dirty[name] = true
}

// unconfirmedField returns the value of the offset field revisionsName.
func (h *history) unconfirmedField() map[string]any {
	if h.field == nil && len(h.unconfirmed) > 0 {
		h.field = make(map[string]any, len(h.unconfirmed))
		for name, revision := range h.unconfirmed { //det:ok builds a map
			h.field[name] = revision
		}
	}
	return h.field
}

// records returns the offsets of the entries that have changed.
func (h *history) records() (out []sdk.Record) {
	if len(h.dirty) == 0 {
		return nil
	}
	for _, name := range slices.SortedFunc(maps.Keys(h.dirty), ddl.Name.Compare) {
		r := sdk.Record{SourcePartition: h.partition(name)}
		if e := h.entries[name]; e != nil {
			text, _ := json.Marshal(e.versions) // plain data
			r.SourceOffset = map[string]any{"revision": e.revision, "complete": e.complete, "versions": string(text)}
		}
		out = append(out, r)
	}
	clear(h.dirty)
	return out
}

// confirm takes note of stored offsets, and removes the objects that were dropped before them.
func (h *history) confirm(stored map[string]map[string]any, at binlog.Position) {
	h.confirmed = at
	for name, e := range h.entries { //det:ok entries are independent
		if len(h.unconfirmed) > 0 && h.unconfirmed[name.String()] > 0 && debezium.Number(stored[sdk.PartitionKey(h.partition(name))], "revision") >= e.revision {
			delete(h.unconfirmed, name.String())
			h.field = nil
		}
		if n := len(e.versions); n > 0 && e.versions[n-1].Dropped && e.versions[n-1].appliesAt(at) {
			h.forget(name)
		}
	}
}
