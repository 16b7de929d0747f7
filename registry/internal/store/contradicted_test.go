package store

import (
	"fmt"
	"testing"
)

// TestContradictedVersionStaysDeleted deletes a subject after another instance has contradicted one
// of its versions. The records that the leader rewrites must not restore it.
func TestContradictedVersionStaysDeleted(t *testing.T) {
	s := newStore()
	one, log, err := s.Register(Candidate{Subject: "a", ID: -1, Text: avro("A", 1)}, false)
	if err != nil {
		t.Fatal(err)
	}
	log = append(log, Record{schemaKey("a", one.Version), []byte(`{"subject":"a","version":1,"id":9,"schema":"\"int\"","deleted":false}`)})
	apply(t, s, log)
	_, deletion, err := s.DeleteSubject("a", false)
	if err != nil {
		t.Fatal(err)
	}
	again := func(records ...Record) {
		t.Helper()
		apply(t, s, records)
		if len(s.Contradicted()) != 1 {
			t.Fatal("nothing is contradicted: the test shows nothing")
		}
		log = append(append(log, records...), s.Contradicted()...)
	}
	late := func() *Store {
		t.Helper()
		late := newStore()
		apply(t, late, compacted(log))
		return late
	}
	again(deletion...)
	if s := late(); s.HasSubject("a", false) || !s.HasSubject("a", true) {
		t.Errorf("the subject was deleted, and now there are\n%s", names(s))
	}
	again(Record{subjectKey(keyClearSubject, "a"), []byte(`{"subject":"a"}`)}) // as Confluent Schema Registry does before an import
	if s := late(); s.HasSubject("a", true) {
		t.Errorf("the subject was cleared, and now there are\n%s", names(s))
	}
}

// TestIDStandsForReferencesToo has two leaders assign one ID to the same text with references to
// different versions. These are different schemas.
func TestIDStandsForReferencesToo(t *testing.T) {
	record := func(subject string, version, id, refersTo int) Record {
		return Record{schemaKey(subject, int32(version)), fmt.Appendf(nil,
			`{"subject":"%s","version":%d,"id":%d,"references":[{"name":"R","subject":"r","version":%d}],"schema":"\"R\"","deleted":false}`, subject, version, id, refersTo)}
	}
	s := newStore()
	apply(t, s, []Record{record("a", 1, 5, 1), record("b", 1, 5, 2), record("a", 1, 5, 3), record("c", 1, 5, 1)})
	if one := s.Version("a", 1, true); one.References[0].Version != 1 {
		t.Errorf("version 1 of a now refers to %v", one.References)
	}
	if s.Version("b", 1, true) != nil || s.Version("c", 1, true) == nil {
		t.Errorf("id 5 stands for\n%s", names(s))
	}
	if again := s.Contradicted(); len(again) != 2 || again[0].Value == nil || again[1].Value != nil {
		t.Errorf("written again: %s", again)
	}
}

// TestNewestVersionOfID covers a deleted version that was retained because another schema
// referenced it, and whose text was then registered again.
func TestNewestVersionOfID(t *testing.T) {
	s := newStore()
	var log []Record
	for _, one := range []struct {
		version, id int
		deleted     bool
	}{{1, 1, false}, {2, 2, false}, {1, 1, true}, {3, 1, false}} {
		log = append(log, Record{schemaKey("a", int32(one.version)), fmt.Appendf(nil, `{"subject":"a","version":%d,"id":%d,"schema":"\"%s\"","deleted":%t}`,
			one.version, one.id, []string{"int", "long"}[one.id-1], one.deleted)})
	}
	apply(t, s, log)
	if one := s.ByID(1, "a"); one == nil || one.Version != 3 {
		t.Errorf("got %+v, want version 3", one)
	}
}

// TestLateRecordUndoesNoDeletion checks that without fencing, a late record from a former leader
// does not undo the new leader's deletion, even after compaction.
func TestLateRecordUndoesNoDeletion(t *testing.T) {
	deleteSubject := func(s *Store) ([]Record, error) { _, records, err := s.DeleteSubject("a", false); return records, err }
	deleteVersion := func(s *Store) ([]Record, error) {
		_, records, err := s.DeleteVersion("a", 1, false)
		return records, err
	}
	writeAgain := func(s *Store) ([]Record, error) { return []Record{s.Version("a", 1, false).record()}, nil }
	for name, c := range map[string]struct {
		late, deletion func(*Store) ([]Record, error)
	}{
		"a version after its deletion":            {writeAgain, deleteVersion},
		"a version after its subject's deletion":  {writeAgain, deleteSubject},
		"a deletion that knows of fewer versions": {deleteSubject, deleteSubject},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			var log []Record
			do := func(records []Record, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
				apply(t, s, records)
				log = append(log, records...)
			}
			register := func(field int) ([]Record, error) {
				_, records, err := s.Register(Candidate{Subject: "a", ID: -1, Text: avro("A", field)}, false)
				return records, err
			}
			do(register(1))
			late, err := c.late(s)
			do(register(2))
			do(c.deletion(s))
			want := names(s)
			do(late, err)
			if got := names(s); got != want {
				t.Errorf("after the late record:\n%s\nbefore:\n%s", got, want)
			}
			do(s.Contradicted(), nil)
			fresh := newStore()
			apply(t, fresh, compacted(log))
			if got := names(fresh); got != want || len(s.Contradicted()) > 0 {
				t.Errorf("after compaction:\n%s\nbefore:\n%s\nstill contradicted: %s", got, want, s.Contradicted())
			}
		})
	}
}
