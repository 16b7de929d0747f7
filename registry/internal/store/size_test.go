package store

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"
)

// overheadBytesMax is the memory that a version may use in addition to its text.
const overheadBytesMax = 500

// heap returns the number of live heap bytes, and how many of them the garbage collector must scan
// for pointers.
func heap() (live, scanned int) {
	runtime.GC()
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(samples)
	return int(samples[0].Value.Uint64()), int(samples[1].Value.Uint64())
}

func TestMemory(t *testing.T) {
	const versions = 50_000
	liveBefore, scannedBefore := heap()
	s, text := newStore(), 0
	for i := range int32(versions) {
		one := Schema{Subject: fmt.Sprintf("subject-%d-value", i), Version: 1, ID: i + 1, Content: &Content{Text: avro(fmt.Sprintf("R%d", i), 1)}}
		text += len(one.Text)
		apply(t, s, []Record{one.record()})
	}
	live, scanned := heap()
	each := (live - liveBefore - text) / versions
	t.Logf("%d bytes for each of %d versions, excluding their text", each, versions)
	if each > overheadBytesMax {
		t.Errorf("want at most %d", overheadBytesMax)
	}
	if each := (scanned - scannedBefore) / versions; each >= 8 {
		t.Errorf("every garbage collection searches %d bytes of each version, want less than a pointer", each)
	}
	runtime.KeepAlive(s)
}

// TestDeletedTextsAreFreed checks that the texts of deleted versions are freed and that the
// remaining texts are intact, even if two subjects shared a text.
func TestDeletedTextsAreFreed(t *testing.T) {
	const versions, kept = 400, 20 // every twentieth version is retained
	text := func(i int32) string { return fmt.Sprint(i, strings.Repeat("x", int(i)*sharedBytesMax/300)) }
	s := newStore()
	for i := range int32(versions) {
		for _, subject := range []string{"a", "b"} {
			one := Schema{Subject: subject, Version: i + 1, ID: i + 1, Content: &Content{Text: text(i)}}
			apply(t, s, []Record{one.record()})
		}
	}
	full, early := s.table.texts.added, s.Version("a", 2, false)
	for i := range int32(versions) {
		apply(t, s, []Record{{Key: schemaKey("a", i+1)}})
		if i%kept != 0 {
			apply(t, s, []Record{{Key: schemaKey("b", i+1)}})
		}
	}
	if left := s.table.texts.added; left > full/4 {
		t.Errorf("%d of %d bytes are still held", left, full)
	}
	if s.Size() != versions/kept || early.Text != text(1) {
		t.Errorf("%d versions are left, and one that was looked up before has %.20q", s.Size(), early.Text)
	}
	for _, one := range s.Versions("b", Live) {
		if one.Text != text(one.Version-1) || s.ByID(one.ID, "").Subject != "b" {
			t.Errorf("version %d has %.20q", one.Version, one.Text)
		}
	}
}

func BenchmarkApply(b *testing.B) {
	s := newStore()
	for i := int32(0); b.Loop(); i++ {
		one := Schema{Subject: fmt.Sprintf("subject-%d-value", i), Version: 1, ID: i + 1, Content: &Content{Text: avro(fmt.Sprintf("R%d", i), 1)}}
		if err := s.Apply(one.record(), 1); err != nil {
			b.Fatal(err)
		}
	}
}
