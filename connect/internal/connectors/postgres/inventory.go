package postgres

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
)

// inventory records the tables whose rows the connector has delivered. The WAL has no events for
// most DDL, so the connector detects DDL by comparing the inventory with the catalog. The inventory
// is stored as the offset of a second source partition.
type inventory struct {
	Newest uint32            `json:"newest"` // the highest OID of any table
	Tables map[uint32]*entry `json:"tables"`
	// Publication is a hash of the publication's OID and of its operations, or 0 if it is not known.
	Publication uint32 `json:"publication,omitempty"`
	// Writer is publication.Writer, or 0 if it is not known. Options is a hash of the publication's other properties.
	Writer  uint32 `json:"writer,omitempty"`
	Options uint32 `json:"options,omitempty"`
	// Keys is set if the entries have their keys.
	Keys bool `json:"keys,omitempty"`
	// Oldest is server.Oldest at a survey that had the same files as Tables or earlier ones. It is 0 if it is
	// not known, or if no table is partitioned.
	Oldest uint32 `json:"oldest,omitempty"`

	oldest   uint32    // like Oldest, for the last survey
	savedAt  time.Time // when Oldest was set
	unsaved  string    // the JSON form that waits until its jobs are stored, or ""
	digest   any       // a hash of unsaved, or nil
	released bool      // the jobs of unsaved are stored

	filter   *filter
	saved    string            // the JSON form that was stored last
	changed  bool              // the JSON form may differ from saved
	streamed map[uint32]bool   // new tables whose rows are all expected from the stream
	ignored  map[uint32]bool   // new tables with changes that the stream has not captured
	known    map[uint32]*table // the last description of each table that this task has captured
	gone     map[uint32]*entry // the last entry of each table that is no longer captured
	former   map[string]*table // the last description of the table that had each name, or nil
}

// entry describes a captured table.
type entry struct {
	Name        string            `json:"name"`
	InsertsOnly bool              `json:"inserts_only,omitempty"`
	Selection   uint32            `json:"selection,omitempty"`   // a hash of the row filter and the column list
	Storage     map[uint32]uint32 `json:"storage"`               // the file node of each partition, or of the table
	Shape       uint32            `json:"shape"`                 // a hash of the columns
	Labels      map[int]labels    `json:"labels,omitempty"`      // the values of each enum column
	Columns     int               `json:"columns"`               // the highest column number
	Required    []uint32          `json:"required,omitempty"`    // hashes of the names of the required fields
	Listing     uint32            `json:"listing,omitempty"`     // membership.Listing
	Key         []string          `json:"key,omitempty"`         // the columns of the record key
	Hidden      []uint32          `json:"hidden,omitempty"`      // hashes of the names of the excluded columns
	KeyTypes    uint32            `json:"key_types,omitempty"`   // a hash of the types of the key columns, except for integers, whose width changes no value
	Attachments map[uint32]uint32 `json:"attachments,omitempty"` // table.Attachment of the partitions at all levels
	Since       uint64            `json:"since,omitempty"`       // the end of the WAL when the table was captured under Name

	// Overwrites is table.overwrites, if InsertsOnly is set.
	Overwrites *int64 `json:"overwrites,omitempty"`
	// Fields is nil in the inventory of version 0.5.0.
	Fields *fields `json:"fields,omitempty"`
}

func hashOf(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// labels summarizes the values of an enum.
type labels struct {
	Count int    `json:"count"`
	Hash  uint32 `json:"hash"`
}

func labelsHash(values []string) labels { return labels{len(values), hashOf(fmt.Sprint(values))} }

// relabeled reports whether an enum value in one of the named columns of t has been renamed since e.
func (e *entry) relabeled(t *table, columns []string) bool {
	return slices.ContainsFunc(t.Columns, func(a attribute) bool {
		old, ok := e.Labels[a.Number]
		return ok && slices.Contains(columns, a.Name) && old != labelsHash(a.Labels[:min(old.Count, len(a.Labels))])
	})
}

// addAttachments records how the partitions of t are attached.
func (e *entry) addAttachments(t *table) {
	for _, child := range t.children {
		if child.Partition {
			e.Attachments[child.OID] = child.Attachment
			e.addAttachments(child)
		}
	}
}

// reattached reports whether a partition was detached and attached again since old.
func (e *entry) reattached(old *entry) bool {
	for oid, now := range e.Attachments { //det:ok the result is a disjunction
		if before, ok := old.Attachments[oid]; ok && now != 0 && now != before {
			return true
		}
	}
	return false
}

// newEntry describes a table, whose previous entry is in v.
func (v *inventory) newEntry(t *table, walEnd uint64) *entry {
	e := &entry{Name: t.full(), InsertsOnly: t.InsertsOnly, Storage: map[uint32]uint32{}, Labels: map[int]labels{}, Attachments: map[uint32]uint32{}, Since: walEnd}
	if old := v.Tables[t.OID]; old != nil && old.Name == e.Name {
		e.Since = old.Since
	}
	e.addAttachments(t)
	e.Listing, e.Key = t.Listing, v.filter.recordKey(t)
	if t.RowFilter != "" || t.Listed != nil {
		e.Selection = hashOf(fmt.Sprint(t.RowFilter, t.Listed))
	}
	for _, leaf := range t.leaves() {
		e.Storage[leaf.OID] = leaf.Storage
	}
	if t.InsertsOnly {
		e.Overwrites = new(t.overwrites())
	}
	e.Fields = v.newFields(t, e.Key)
	var shape, keyTypes []any
	for i := range t.Columns {
		a := &t.Columns[i]
		if !v.filter.columns.Allows(e.Name + "." + a.Name) {
			e.Hidden = append(e.Hidden, hashOf(a.Name))
		}
		if isInteger := a.Type == pgtype.Int2OID || a.Type == pgtype.Int4OID || a.Type == pgtype.Int8OID; !isInteger && slices.Contains(e.Key, a.Name) {
			keyTypes = append(keyTypes, a.Type, a.Modifier)
		}
		if a.Labels != nil {
			e.Labels[a.Number] = labelsHash(a.Labels)
		}
		if e.Columns, shape = a.Number, append(shape, a.Number, a.Name, a.Type, a.Modifier); v.required(t.OID, a) {
			e.Required = append(e.Required, hashOf(a.Name))
		}
	}
	e.Shape = hashOf(fmt.Sprintln(shape...))
	e.KeyTypes = hashOf(fmt.Sprint(keyTypes))
	return e
}

// required reports whether the field for a column is required. A schema registry rejects a schema
// in which an optional field has become required, or which has a new required field without a
// default. Such a field therefore stays optional. So does a new field whose default would not be the
// value of the existing rows.
func (v *inventory) required(oid uint32, a *attribute) bool {
	e := cmp.Or(v.Tables[oid], v.gone[oid])
	return a.NotNull && (e == nil || slices.Contains(e.Required, hashOf(a.Name)) || a.Number > e.Columns && a.HasDefault && a.Uniform)
}

// relax records that the field for a column is optional.
func (v *inventory) relax(oid uint32, column string) {
	if e := v.Tables[oid]; e != nil {
		e.Required, v.changed = slices.DeleteFunc(e.Required, func(h uint32) bool { return h == hashOf(column) }), true
	}
}

// reset records the tables that a layout delivers.
func (v *inventory) reset(l *layout) {
	tables := map[uint32]*entry{}
	if v.known == nil || len(v.known) > 2*len(l.tables)+droppedMax {
		v.known, v.gone = map[uint32]*table{}, map[uint32]*entry{}
	}
	v.rememberNames(l)
	for _, t := range l.captured {
		if l.contains(t) || t.InsertsOnly {
			tables[t.OID], v.known[t.OID] = v.newEntry(t, l.WALEnd), t
		}
	}
	for oid, e := range v.Tables { //det:ok entries are independent
		if tables[oid] == nil {
			v.gone[oid] = e
		}
	}
	for _, t := range l.tables {
		v.Newest = max(v.Newest, t.OID)
	}
	v.oldest = 0
	if slices.ContainsFunc(l.captured, func(t *table) bool { return t.Kind == "p" }) {
		v.oldest = l.Oldest
	}
	if p := l.publication; p != nil {
		v.Publication = hashOf(fmt.Sprint(p.OID, p.Insert, p.Update, p.Delete))
		v.Writer, v.Options = p.Writer, hashOf(fmt.Sprint(p.Owner, p.ViaRoot, p.Generated, p.Truncate))
	}
	v.Tables, v.Keys, v.changed = tables, true, true
}

// confirm records that the tables still have the same files. oldest is server.Oldest at that time.
func (v *inventory) confirm(oldest uint32, now time.Time) {
	if v.oldest != 0 {
		v.oldest = oldest
		v.changed = v.changed || now.Sub(v.savedAt) >= oldestInterval
	}
}

// droppedMax is the number of dropped tables whose descriptions the inventory retains at least.
const droppedMax = 1000

// restore reads the stored inventory. Without one, it assumes that the tables of l are complete.
func (v *inventory) restore(stored map[string]any, l *layout) {
	if v.saved, _ = stored["inventory"].(string); json.Unmarshal([]byte(v.saved), v) != nil {
		v.Tables = nil
		v.reset(l)
		return
	}
	v.oldest = v.Oldest
}

// dropped describes a table that no longer exists, as far as it is known. successor is the table
// that now has its name, or nil.
func (v *inventory) dropped(oid uint32, successor *table) *table {
	if t := v.known[oid]; t != nil {
		return t
	}
	t := &table{}
	if e := v.gone[oid]; e != nil {
		t.Key = e.Key
	} else {
		v.gone[oid] = &entry{Columns: math.MaxInt} // all fields are optional
	}
	if t.Key == nil && successor != nil {
		t.Key = successor.rowKey()
	}
	for _, column := range t.Key {
		t.Columns = append(t.Columns, attribute{Name: column, NotNull: true})
	}
	return t
}

// rememberNames describes the tables that have lost their names in l, for their truncate events.
func (v *inventory) rememberNames(l *layout) {
	if v.former == nil || len(v.former) > 2*len(l.tables)+droppedMax {
		v.former = map[string]*table{}
	}
	for oid, e := range v.Tables { //det:ok the names are distinct
		if t := l.byOID[oid]; t == nil || t.full() != e.Name {
			v.former[e.Name] = v.lastKnown(oid, e)
		}
	}
}

// lastKnown describes the table of an entry. After a restart, only its key is known. lastKnown returns nil if that is
// not known either.
func (v *inventory) lastKnown(oid uint32, e *entry) *table {
	if t := v.known[oid]; t != nil || e.Fields == nil {
		return t
	}
	t := &table{OID: oid, Key: e.Key}
	for i, k := range e.Fields.KeyTypes {
		t.Columns = append(t.Columns, attribute{Name: e.Key[i], Type: k.OID, Modifier: k.Modifier,
			NotNull: !k.Nullable})
	}
	return t
}

func (s *source) inventoryPartition() map[string]any {
	return map[string]any{"server": s.Config.Text("topic.prefix"), "state": "tables"}
}

// inventoryBytesMax is the maximum size of a stored inventory. With escaping, the record remains
// below the default size limit of a topic.
const inventoryBytesMax = 700 << 10

// oldestInterval is how often the inventory is stored only because server.Oldest has advanced.
const oldestInterval = time.Hour

// inventoryName is the offset field that identifies the inventory for which the offset has the jobs.
const inventoryName = "inventory_digest"

// saveInventory returns the records that store the inventory if it has changed. The worker does not store the
// offsets of two partitions atomically, and a restart finds only the changes since the stored inventory. The
// inventory therefore waits until its jobs are stored or complete.
func (s *source) saveInventory() []sdk.Record {
	v := &s.inventory
	if v.changed {
		s.encodeInventory()
	}
	if v.unsaved == "" || (len(s.incremental.Jobs) > 0 && !v.released) {
		return nil
	}
	dropped := func(j debezium.Job) bool { return j.Truncate && s.layout.capturedAs(j.Table) == nil }
	if slices.ContainsFunc(s.incremental.Jobs, dropped) { // only the stored inventory has the key of that table
		return nil
	}
	v.saved, v.unsaved, v.digest = v.unsaved, "", nil
	return []sdk.Record{{SourcePartition: s.inventoryPartition(), SourceOffset: map[string]any{"inventory": v.saved}}}
}

// encodeInventory sets the JSON form that is to be stored.
func (s *source) encodeInventory() {
	v := &s.inventory
	v.changed = false
	text, _ := json.Marshal(v) // numbers and strings
	if string(text) != cmp.Or(v.unsaved, v.saved) || s.Now().Sub(v.savedAt) >= oldestInterval {
		v.Oldest, v.savedAt = v.oldest, s.Now()
		text, _ = json.Marshal(v)
	}
	if len(text) > inventoryBytesMax {
		s.ReportProblem("inventory", "there are too many tables to detect the DDL that runs while the connector "+
			"is stopped: divide the tables among several connectors")
		text = []byte("none") // restore treats it like a missing inventory
	}
	if string(text) == cmp.Or(v.unsaved, v.saved) {
		return
	}
	v.unsaved, v.digest, v.released = string(text), fmt.Sprint(hashOf(string(text))), false
	s.incremental.Unsaved = s.incremental.Unsaved || len(s.incremental.Jobs) > 0
}
