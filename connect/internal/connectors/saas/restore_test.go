package saas_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/internal/connectors/saas/salesforce"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesalesforce"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeservicenow"
)

// polled is an empty table, and a source that polls it.
type polled struct {
	*sdktest.Bench
	field   string
	advance func(time.Duration)
	backup  func() func()
	insert  func(value string) (id string)
	update  func(id, value string)
	remove  func(id string)
	// afterRevert and afterLoss are the values that the source reads again after a restore that reverts one of the
	// newest rows, and after one that removes all of them.
	afterRevert, afterLoss string
}

func TestServiceNowRestore(t *testing.T) {
	t.Parallel()
	for consent, again := range map[string]string{"false": "", "true": "old"} {
		f := fakeservicenow.Start(t)
		polled{
			Bench: incidents(t, f, reread.Property+"="+consent), field: "number", advance: f.Advance, backup: f.Backup, remove: f.Delete,
			insert:      func(value string) string { return f.Save(fakes.Row{"number": value}, 0) },
			update:      func(id, value string) { f.Save(fakes.Row{"sys_id": id, "number": value}, 0) },
			afterRevert: again, afterLoss: again,
		}.testRestore(t)
	}
}

func TestSalesforceRestore(t *testing.T) {
	t.Parallel()
	f := fakesalesforce.Start(t)
	polled{
		Bench: sdktest.New(t, salesforce.BulkSource(), bulkConfig(f)), field: "LastName", advance: f.Advance, backup: f.Backup,
		insert:      func(value string) string { return f.Create(fakes.Row{"LastName": value}, 0) },
		update:      func(id, value string) { f.Change("UPDATE", fakes.Row{"LastName": value}, id) },
		remove:      func(id string) { f.Change("DELETE", fakes.Row{"LastName": ""}, id) },
		afterRevert: "old", // the server sets the time, so an older one is proof
	}.testRestore(t)
}

func (p polled) testRestore(t *testing.T) {
	s := p.Open()
	defer func() { s.Close() }()
	read := func() string {
		p.advance(time.Hour)
		return show(append(conntest.Drain(s), conntest.Drain(s)...), p.field) // the first poll may only set the clock
	}
	only := p.insert("only")
	expect(t, read(), "only")
	p.remove(only)
	expect(t, read()+read(), "")
	expect(t, len(p.Problems()), 0)
	first := p.insert("old")
	expect(t, read(), "old")
	newest := p.insert("deleted")
	expect(t, read(), "deleted")
	p.remove(newest)
	expect(t, read()+read(), "")
	expect(t, len(p.Problems()), 0)

	// The worker is killed before it stores the offset of a change that the restore undoes.
	restore := p.backup()
	p.update(first, "new")
	before := maps.Clone(p.Offsets)
	expect(t, read(), "new")
	s.Close()
	maps.DeleteFunc(before, func(key string, _ map[string]any) bool { return strings.Contains(key, "write_horizon") })
	maps.Copy(p.Offsets, before)
	restore()
	s = p.Open()
	expect(t, read(), p.afterRevert)
	expectText(t, fmt.Sprint(p.Problems()), ": row "+first)

	// The update is not among the witnesses.
	restore = p.backup()
	p.update(first, "new")
	p.advance(time.Minute)
	for range 10 {
		p.insert("lost")
	}
	read()
	restore()
	expect(t, read(), p.afterLoss)
	p.insert("later")
	expect(t, read(), "later")
	s.Close()
	s = p.Open()
	expect(t, read(), "")
	expectText(t, fmt.Sprint(p.Problems()), "changed last no longer exist")
}
