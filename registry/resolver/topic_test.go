package resolver

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// leader serves one record in each page. A record without a key has been compacted.
type leader struct {
	generation       string
	log              []schemaapi.Record
	replaced, mirror bool
}

func (l *leader) read(_ context.Context, r schemaapi.Read) (*schemaapi.Page, error) {
	if l.replaced && r.Confirm {
		return nil, errors.New("not confirmed")
	}
	page := &schemaapi.Page{Generation: l.generation, First: r.Generation != l.generation, Mirror: l.mirror}
	if !page.First {
		page.Next = r.From
	}
	if rest := l.log[page.Next:]; len(rest) > 0 {
		page.Records, page.Compacted = rest[:1], rest[0].Key == nil
		page.Next++
	}
	page.Last = int(page.Next) == len(l.log)
	return page, nil
}

func version(number, id int) schemaapi.Record {
	return schemaapi.Record{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"t-value","version":%d,"magic":1}`, number),
		Value: fmt.Appendf(nil, `{"id":%d,"schema":"\"int\""}`, id),
	}
}

func TestFollowerRejectsOnlyWithCompleteState(t *testing.T) {
	l := &leader{generation: "a", log: []schemaapi.Record{version(1, 1), version(2, 2)}}
	f := Topic(schemaapi.Broker{Read: l.read})
	expect := func(when, want string) {
		t.Helper()
		got := ""
		for id := range int32(3) {
			switch s, err := f.Resolve(t.Context(), schemaapi.Query{Topic: "t", Strategy: schemaapi.TopicName, ID: schemaapi.ID{Number: id + 1}}); {
			case err != nil:
				got += "?"
			case s.Rejection != nil:
				got += "-"
			default:
				got += "+"
			}
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	expect("at first", "++-")
	l.replaced = true
	expect("with a replaced leader", "++?")
	l.replaced, l.log = false, []schemaapi.Record{{}, version(2, 2), {}, version(1, 3)}
	expect("after the compaction of an unread tombstone", "-++")
	l.generation, l.mirror, l.log = "b", true, []schemaapi.Record{version(1, 1)}
	expect("during a restore", "+??")
	l.mirror = false
	expect("after a restore", "+--")
}
