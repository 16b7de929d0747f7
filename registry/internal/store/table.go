package store

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"github.com/moldau/moldau/serde/schema"
)

// table holds the versions of all subjects with almost no pointers. The garbage collector follows
// every pointer in every cycle. With one object per version, 100,000 schemas would cost 200 ms per
// cycle and delay reads.
type table struct {
	rows      []row
	free      []rowIndex            // removed rows, available for reuse
	extras    map[rowIndex]*Content // content without the text, for the few rows that have more than a text of a common type
	bySubject lists[uint64]         // keyed by subject hash; each list is sorted by subject and version
	texts     texts
}

// rowIndex is the index of a row. It is stable until the row is removed.
type rowIndex int32

// row is one version of a subject.
type row struct {
	subject, text span
	guid          schema.GUID
	timestamp     int64
	version, id   int32
	kind          int8 // index in usualTypes, -1 for another type
	deleted       bool
	withSubject   bool // deleted by a record for the whole subject, not by its own record
	used          bool
}

func usualTypes() [3]schema.Type { return [...]schema.Type{schema.Avro, schema.JSON, schema.Protobuf} }

// hashOf returns the FNV-1a hash of a subject. Subjects with the same hash share a list.
func hashOf(subject string) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(subject) {
		h = (h ^ uint64(subject[i])) * 1099511628211
	}
	return h
}

func (t *table) subject(p rowIndex) string { return t.texts.get(t.rows[p].subject) }

// schema returns a row as a Schema. Later changes to the table do not affect the result.
func (t *table) schema(p rowIndex) *Schema {
	r := &t.rows[p]
	both := &struct { // one allocation
		Schema
		content Content
	}{}
	if extra := t.extras[p]; extra != nil {
		both.content = *extra
	} else {
		both.content.Type = usualTypes()[r.kind]
	}
	both.content.Text, both.content.GUID = t.texts.get(r.text), r.guid
	both.Schema = Schema{Subject: t.subject(p), Version: r.version, ID: r.id, Deleted: r.deleted, Timestamp: r.timestamp, Content: &both.content}
	return &both.Schema
}

// differs reports whether a row and a content differ in text, references, metadata or rules, and
// therefore cannot share an ID.
func (t *table) differs(p rowIndex, c *Content) bool {
	return t.rows[p].guid != c.GUID || t.texts.get(t.rows[p].text) != c.Text
}

// versions returns the rows of a subject in ascending order. The caller must not modify the list.
func (t *table) versions(subject string) []rowIndex {
	list := t.bySubject.get(hashOf(subject))
	list = list[sort.Search(len(list), func(i int) bool { return t.subject(list[i]) >= subject }):]
	return list[:sort.Search(len(list), func(i int) bool { return t.subject(list[i]) > subject })]
}

// search returns the position at which a version is, or would be inserted, in a list of bySubject.
func (t *table) search(list []rowIndex, subject string, version int32) (at int, found bool) {
	return slices.BinarySearchFunc(list, version, func(p rowIndex, version int32) int {
		return cmp.Or(strings.Compare(t.subject(p), subject), cmp.Compare(t.rows[p].version, version))
	})
}

// find returns the row of a version.
func (t *table) find(subject string, version int32) (p rowIndex, found bool) {
	list := t.bySubject.get(hashOf(subject))
	at, found := t.search(list, subject, version)
	if !found {
		return 0, false
	}
	return list[at], true
}

// subjects returns the sorted names of the subjects that match.
func (t *table) subjects(match func(subject string) bool) (names []string) {
	for p := range t.rows {
		if t.rows[p].used && match(t.subject(rowIndex(p))) {
			names = append(names, t.subject(rowIndex(p)))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// size returns the number of versions.
func (t *table) size() int { return len(t.rows) - len(t.free) }

// add inserts a new version. same lists rows with the same text, which is then stored only once.
func (t *table) add(one *Schema, same []rowIndex) rowIndex {
	types := usualTypes()
	r := row{
		guid: one.GUID, timestamp: one.Timestamp, version: one.Version, id: one.ID, kind: int8(slices.Index(types[:], one.Type)),
		deleted: one.Deleted, used: true,
	}
	if others := t.versions(one.Subject); len(others) > 0 {
		r.subject = t.rows[others[0]].subject
	} else {
		r.subject = t.texts.add(one.Subject)
	}
	if len(same) > 0 {
		r.text = t.rows[same[0]].text
	} else {
		r.text = t.texts.add(one.Text)
	}
	p := rowIndex(len(t.rows))
	if last := len(t.free) - 1; last >= 0 {
		p, t.free = t.free[last], t.free[:last]
		t.rows[p] = r
	} else {
		t.rows = append(t.rows, r)
	}
	if r.kind < 0 || one.References != nil || one.Metadata != nil || one.Rules != nil || one.md5 != nil {
		t.extras[p] = &Content{Type: one.Type, References: one.References, Metadata: one.Metadata, Rules: one.Rules, md5: one.md5}
	}
	hash := hashOf(one.Subject)
	list := t.bySubject.get(hash)
	at, _ := t.search(list, one.Subject, one.Version)
	t.bySubject.set(hash, slices.Insert(list, at, p))
	return p
}

// remove deletes a row.
func (t *table) remove(p rowIndex) {
	t.bySubject.remove(hashOf(t.subject(p)), p)
	t.texts.dropped += int(t.rows[p].subject.length + t.rows[p].text.length)
	t.rows[p] = row{}
	delete(t.extras, p)
	t.free = append(t.free, p)
	if t.texts.mostlyDropped() {
		t.repack()
	}
}

// repack copies the texts that rows still use into new blocks, so that the old blocks can be freed.
func (t *table) repack() {
	old, moved := t.texts, map[span]span{}
	t.texts = texts{}
	move := func(s span) span {
		to, done := moved[s]
		if !done {
			to = t.texts.add(old.get(s))
			moved[s] = to
		}
		return to
	}
	for p := range t.rows {
		if r := &t.rows[p]; r.used {
			r.subject, r.text = move(r.subject), move(r.text)
		}
	}
}
