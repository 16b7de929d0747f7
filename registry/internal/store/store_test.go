package store

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func newStore() *Store { return New(Defaults{Compatibility: "NONE", Mutable: true}) }

func avro(name string, field int) string {
	return fmt.Sprintf(`{"type":"record","name":"%s","fields":[{"name":"f%d","type":"int"}]}`, name, field)
}

func apply(t interface{ Fatal(...any) }, s *Store, log []Record) {
	for i, r := range log {
		if err := s.Apply(r, int64(i)); err != nil {
			t.Fatal(err)
		}
	}
}

// compacted returns the last record of each key, without tombstones.
func compacted(log []Record) (out []Record) {
	last := map[string]int{}
	for i, r := range log {
		last[string(r.Key)] = i
	}
	for i, r := range log {
		if last[string(r.Key)] == i && r.Value != nil {
			out = append(out, r)
		}
	}
	return out
}

// names describes the schema that each ID and version refers to.
func names(s *Store) string {
	out := ""
	for _, one := range s.Schemas("", WithDeleted, false, false) {
		out += fmt.Sprintf("%s:%d=%d %t %s\n", one.Subject, one.Version, one.ID, one.Deleted, one.Text)
	}
	return out
}

// TestTwoLeaders runs two instances that both act as leader, each based on what it has read so far.
// No reader may see an ID refer to two schemas, and no acknowledged write may be lost. The next
// leader's rewrites must preserve this after compaction.
func TestTwoLeaders(t *testing.T) {
	contradicted := 0
	rapid.Check(t, func(t *rapid.T) {
		var log []Record
		leaders := [2]*Store{newStore(), newStore()}
		var read [2]int
		catchUp := func(i int) {
			apply(t, leaders[i], log[read[i]:])
			read[i] = len(log)
		}
		acknowledged := map[int32]string{}
		for range rapid.IntRange(1, 30).Draw(t, "changes") {
			i := rapid.IntRange(0, 1).Draw(t, "leader")
			if rapid.Bool().Draw(t, "reads first") {
				catchUp(i)
			}
			text := avro("A", rapid.IntRange(0, 5).Draw(t, "schema"))
			subject := rapid.SampledFrom([]string{"a", "b", ":.c:a"}).Draw(t, "subject")
			one, records, err := leaders[i].Register(Candidate{Subject: subject, ID: -1, Text: text}, false)
			if err != nil {
				t.Fatal(err)
			}
			log = append(log, records...)
			catchUp(i)
			if kept := leaders[i].Version(subject, one.Version, false); kept != nil && kept.ID == one.ID && kept.Text == one.Text && ContextOf(subject) == DefaultContext {
				acknowledged[one.ID] = text
			}
		}
		catchUp(0)
		catchUp(1)
		if a, b := names(leaders[0]), names(leaders[1]); a != b {
			t.Fatalf("two readers differ:\n%s\n%s", a, b)
		}
		for id, text := range acknowledged {
			if one := leaders[0].ByID(id, ""); one == nil || one.Text != text {
				t.Fatalf("id %d named %s, now %+v", id, text, one)
			}
		}
		if subject := rapid.SampledFrom([]string{"none", "a", "b"}).Draw(t, "deleted"); leaders[0].HasSubject(subject, false) {
			_, records, err := leaders[0].DeleteSubject(subject, false)
			if err != nil {
				t.Fatal(err)
			}
			log = append(log, records...)
			apply(t, leaders[0], records)
		}
		before := names(leaders[0])
		again := leaders[0].Contradicted()
		contradicted += len(again)
		log = append(log, again...)
		apply(t, leaders[0], again)
		if after := names(leaders[0]); after != before {
			t.Fatalf("what was contradicted is written again as\n%s\nwas\n%s", after, before)
		}
		if left := leaders[0].Contradicted(); len(left) != 0 {
			t.Fatalf("still contradicted: %s", left)
		}
		late := newStore()
		apply(t, late, compacted(log))
		if a, b := names(leaders[0]), names(late); a != b {
			t.Fatalf("after compaction:\n%s\nbefore:\n%s", b, a)
		}
	})
	if contradicted == 0 {
		t.Error("no two leaders contradicted each other: the test shows nothing")
	}
}

// TestIDsAreUsedOnce checks that an ID is not reused after its schema is permanently deleted, even
// by a registry that reads the compacted log.
func TestIDsAreUsedOnce(t *testing.T) {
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
	one, records, err := s.Register(Candidate{Subject: "a", ID: -1, Text: avro("A", 1)}, false)
	do(records, err)
	_, records, err = s.DeleteSubject("a", false)
	do(records, err)
	_, records, err = s.DeleteSubject("a", true)
	do(records, err)
	late := newStore()
	apply(t, late, compacted(log))
	next, _, err := late.Register(Candidate{Subject: "a", ID: -1, Text: avro("B", 1)}, false)
	if err != nil || next.ID != one.ID+1 {
		t.Errorf("got id %d after %d, %v", next.ID, one.ID, err)
	}
}

// TestNoIDLeft imports the highest possible ID and version. New schemas must be rejected with a
// reason and a remedy. Existing schemas retain their IDs, and an unused ID can still be imported.
func TestNoIDLeft(t *testing.T) {
	s := newStore()
	register := func(c Candidate) (*Schema, error) {
		one, records, err := s.Register(c, false)
		apply(t, s, records)
		return one, err
	}
	mode := func(m Mode) {
		t.Helper()
		records, err := s.SetMode("a", m, true)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, records)
	}
	mode(Import)
	if _, err := register(Candidate{Subject: "a", Version: math.MaxInt32, ID: math.MaxInt32, Text: avro("A", 1)}); err != nil {
		t.Fatal(err)
	}
	s.Aborted() // would consume the next ID
	mode(ReadWrite)
	for subject, way := range map[string]string{"a": "Delete that version", "b": "another context"} {
		if one, err := register(Candidate{Subject: subject, ID: -1, Text: avro("B", 1)}); err == nil || !strings.Contains(err.Error(), way) {
			t.Errorf("%s: got %+v, %v, want an error with %q", subject, one, err, way)
		}
	}
	mode(Import)
	for _, c := range []struct {
		what      string
		candidate Candidate
		id        int32
	}{
		{"a schema that has an id", Candidate{Subject: "b", ID: -1, Text: avro("A", 1)}, math.MaxInt32},
		{"another context", Candidate{Subject: ":.c:b", ID: -1, Text: avro("B", 1)}, 2}, // the aborted transaction reserved ID 1
		{"an id of its own", Candidate{Subject: "a", Version: 1, ID: 7, Text: avro("B", 1)}, 7},
	} {
		if one, err := register(c.candidate); err != nil || one.ID != c.id {
			t.Errorf("%s: got %+v, %v, want id %d", c.what, one, err, c.id)
		}
	}
}

// TestIDOfAbortedTransactionIsNotUsed covers a writer that crashed in a transaction that assigned
// an ID. Confluent Schema Registry reads the aborted record and would skip the next schema with
// that ID.
func TestIDOfAbortedTransactionIsNotUsed(t *testing.T) {
	s := newStore()
	register := func(subject, name string) (id int32, records []Record) {
		t.Helper()
		one, records, err := s.Register(Candidate{Subject: subject, ID: -1, Text: avro(name, 1)}, false)
		if err != nil {
			t.Fatal(err)
		}
		return one.ID, records
	}
	_, records := register("a", "A")
	apply(t, s, records)
	for _, subject := range []string{"b", ":.new:b"} {
		lost, _ := register(subject, "Lost")
		s.Aborted()
		if id, _ := register(subject, "B"); id == lost {
			t.Errorf("%s: id %d may stand for two schemas", subject, id)
		}
	}
	late := newStore()
	apply(t, late, append(records, s.Noop()))
	if got, want := late.MaxID(""), s.MaxID(""); got != want {
		t.Errorf("the next writer continues at ID %d, want %d", got, want)
	}
}

// TestConfluentImport covers Confluent Schema Registry overwriting a version with an import,
// without deleting the version first.
func TestConfluentImport(t *testing.T) {
	key := []byte(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}`)
	for name, mode := range map[string]string{"subject": `"a"`, "registry": `null`} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			apply(t, s, []Record{
				{key, []byte(`{"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":false}`)},
				{[]byte(`{"keytype":"MODE","subject":` + mode + `,"magic":0}`), []byte(`{"subject":` + mode + `,"mode":"IMPORT"}`)},
				{key, []byte(`{"subject":"a","version":1,"id":100,"schema":"\"long\"","deleted":false}`)},
			})
			if one := s.Version("a", 1, false); one.ID != 100 || one.Text != `"long"` {
				t.Errorf("got %d %s", one.ID, one.Text)
			}
			if s.ByID(100, "") == nil || s.ByID(1, "") != nil {
				t.Error("IDs 1 and 100 do not match the last record")
			}
			if again := s.Contradicted(); len(again) > 0 {
				t.Errorf("the import would be undone by %s", again)
			}
		})
	}
}

// TestDeletedUnderEveryKey checks that a deletion covers every encoding of a key. Older releases
// and other programs encode keys differently, and compaction compares bytes.
func TestDeletedUnderEveryKey(t *testing.T) {
	log := []Record{
		{[]byte(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":0}`), []byte(`{"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":false}`)},
		{[]byte(`{"magic":1,"keytype":"SCHEMA","version":2,"subject":"a"}`), []byte(`{"subject":"a","version":2,"id":2,"schema":"\"long\"","deleted":false}`)},
		{[]byte(`{"subject":"a","keytype":"CONFIG","magic":0}`), []byte(`{"subject":"a","compatibilityLevel":"FULL"}`)},
		{[]byte(`{"keytype":"CONFIG","subject":null,"magic":0}`), []byte(`{"compatibilityLevel":"FULL"}`)},
	}
	s := newStore()
	apply(t, s, log)
	do := func(records []Record, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, records)
		log = append(log, records...)
	}
	_, records, err := s.DeleteVersion("a", 1, false)
	do(records, err)
	_, records, err = s.DeleteVersion("a", 1, true)
	do(records, err)
	_, records, err = s.DeleteSubject("a", false)
	do(records, err)
	_, records, err = s.DeleteSubject("a", true)
	do(records, err)
	_, records, err = s.DeleteConfig("")
	do(records, err)
	late := newStore()
	apply(t, late, compacted(log))
	if left := names(late); left != "" {
		t.Errorf("came back:\n%s", left)
	}
	if c := late.Config("a"); c != nil {
		t.Errorf("the settings came back: %+v", c)
	}
	if got := late.Config("").CompatibilityLevel; got != "NONE" {
		t.Errorf("the registry's level is %s again", got)
	}
}

// TestSubjectDeletedTwice deletes a subject, imports one of its versions, and deletes the subject
// again. Compaction retains only the second deletion, which must cover all versions.
func TestSubjectDeletedTwice(t *testing.T) {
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
	for i := range 3 {
		_, records, err := s.Register(Candidate{Subject: "a", ID: -1, Text: avro("A", i)}, false)
		do(records, err)
	}
	do(s.SetMode("a", Import, true))
	_, records, err := s.DeleteSubject("a", false)
	do(records, err)
	_, records, err = s.Register(Candidate{Subject: "a", Version: 1, ID: 1, Text: avro("A", 0)}, false)
	do(records, err)
	versions, records, err := s.DeleteSubject("a", false)
	do(records, err)
	if !slices.Equal(versions, []int32{1}) {
		t.Errorf("deleted versions %v, want 1", versions)
	}
	late := newStore()
	apply(t, late, compacted(log))
	if a, b := names(s), names(late); a != b {
		t.Errorf("after compaction:\n%s\nbefore:\n%s", b, a)
	}
}

// TestOneOfTwoIDsIsLeft imports a schema under a second ID and then replaces that import. The
// schema's first ID must apply again.
func TestOneOfTwoIDsIsLeft(t *testing.T) {
	s := newStore()
	register := func(c Candidate) int32 {
		t.Helper()
		one, records, err := s.Register(c, false)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, records)
		return one.ID
	}
	mode := func(m Mode) {
		t.Helper()
		records, err := s.SetMode("b", m, true)
		if err != nil {
			t.Fatal(err)
		}
		apply(t, s, records)
	}
	first := register(Candidate{Subject: "a", ID: -1, Text: avro("A", 1)})
	mode(Import)
	register(Candidate{Subject: "b", Version: 1, ID: 500, Text: avro("A", 1)})
	register(Candidate{Subject: "b", Version: 1, ID: 501, Text: avro("B", 1)})
	if got := register(Candidate{Subject: "c", ID: -1, Text: avro("A", 1)}); got != first {
		t.Errorf("got id %d for the schema with id %d", got, first)
	}
	if ids := s.ByGUID(s.ByID(first, "").GUID); len(ids) != 1 || ids[0].ID != first {
		t.Errorf("its GUID has ids %v", ids)
	}
}

// TestConfluentRecords applies records written by Confluent Schema Registry, including older
// releases.
func TestConfluentRecords(t *testing.T) {
	s := newStore()
	apply(t, s, []Record{
		{[]byte(`{"keytype":"NOOP","magic":0}`), nil},
		{[]byte(`{"keytype":"CONFIG","subject":null,"magic":0}`), []byte(`{"compatibilityLevel":"FULL"}`)},
		{[]byte(`{"keytype":"SCHEMA","subject":"a","version":1,"magic":0}`), []byte(`{"subject":"a","version":1,"id":3,"schema":"\"string\"","deleted":false}`)},
		{[]byte(`{"keytype":"SCHEMA","subject":"p","version":2,"magic":1}`),
			[]byte(`{"subject":"p","version":2,"id":9,"md5":"AAECAwQFBgcICQoLDA0ODw==","schemaType":"JSON","references":[{"name":"n","subject":"a","version":1}],"schema":"{}","deleted":true,"offset":4,"ts":5}`)},
		{[]byte(`{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}`), []byte(`{"subject":"a","version":1}`)},
		{[]byte(`{"keytype":"ASSOC","tenant":"default","resourceName":"x"}`), []byte(`{"guid":"x"}`)},
		{[]byte(`{"keytype":"CONTEXT","tenant":"default","context":".c","magic":0}`), []byte(`{"tenant":"default","context":".c"}`)},
	})
	if got := s.Config("").CompatibilityLevel; got != "FULL" {
		t.Errorf("got level %s", got)
	}
	if one := s.Version("a", 1, true); one == nil || !one.Deleted || one.ID != 3 || one.Type != "AVRO" {
		t.Errorf("got %+v", one)
	}
	if one := s.ByID(9, ""); one == nil || one.GUID.String() != "00010203-0405-0607-0809-0a0b0c0d0e0f" {
		t.Errorf("got %+v", one)
	}
	if by := s.ReferencedBy("a", 1, true); len(by) != 1 {
		t.Errorf("referenced by %v", by)
	}
	if !slices.Equal(s.Contexts(), []string{".", ".c"}) {
		t.Errorf("got contexts %v", s.Contexts())
	}
	if err := s.Apply(Record{[]byte("nonsense"), nil}, 0); err == nil {
		t.Error("a key that is no JSON is no error")
	}
}
