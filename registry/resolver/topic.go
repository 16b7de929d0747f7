package resolver

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/registry/internal/store"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// topicBytesMax limits the records that a broker loads, so that registrations cannot exhaust its memory.
const topicBytesMax = 256 << 20

// Topic is a value of broker.Config.Schemas that reads the registry's topic from the broker's own
// cluster. It needs no running registry, and reads nothing until the first lookup.
func Topic(b schemaapi.Broker) schemaapi.Resolver {
	return &follower{broker: b, cache: compiledCache{broker: b}}
}

// follower holds a copy of the registry's state, which it updates for each lookup.
type follower struct {
	broker  schemaapi.Broker
	cache   compiledCache
	visible atomic.Pointer[store.Store] // nil until the topic has been read to its end
	started atomic.Uint64               // the number of updates

	lock longlock.Lock // held during an update; guards the remaining fields
	pass pass
	last update
}

// pass is one reading of the topic from its start.
type pass struct {
	store *store.Store
	next  schemaapi.Read
	bytes int
}

// update is the result of reading to the end of the topic.
type update struct {
	confirmed, mirror bool
	err               error
}

// Resolve implements schemaapi.Resolver.
func (f *follower) Resolve(ctx context.Context, q schemaapi.Query) (*schemaapi.Schema, error) {
	since := f.started.Load()
	for confirm := false; ; confirm = true {
		u := f.update(ctx, since, confirm)
		state := f.visible.Load()
		if state == nil {
			return nil, u.err
		}
		result, err := resolve(ctx, storeCatalog{state}, &f.cache, q)
		switch err = cmp.Or(u.err, err); {
		case err != nil || !rejects(result):
			return result, err
		case u.mirror:
			return result, fmt.Errorf("the schema is not in %s, which is a mirror topic and may be incomplete", f.broker.Topic)
		case u.confirmed: // a replaced leader can miss the newest registrations
			return result, nil
		}
	}
}

// update returns the result of an update with a number above since. Concurrent lookups share it.
func (f *follower) update(ctx context.Context, since uint64, confirm bool) update {
	f.lock.Lock()
	defer f.lock.Unlock()
	if f.started.Load() == since || confirm && !f.last.confirmed && f.last.err == nil {
		f.started.Add(1)
		mirror, err := f.catchUp(ctx, confirm)
		f.last = update{confirm, mirror, err}
	}
	return f.last
}

// catchUp reads to the end of the topic. A new pass becomes visible only when it gets there.
func (f *follower) catchUp(ctx context.Context, confirm bool) (mirror bool, err error) {
	for resumed := true; ; {
		f.pass.next.Confirm = confirm
		page, err := f.broker.Read(ctx, f.pass.next)
		switch {
		case err != nil:
			return false, err
		case page.First:
			f.pass, resumed = pass{store: store.New(store.Defaults{})}, false
		case f.pass.bytes > topicBytesMax:
			return false, fmt.Errorf("topic %s has more than %d MiB of schemas: set confluent.schema.registry.url", f.broker.Topic, topicBytesMax>>20)
		case page.Compacted && resumed: // the tombstone of a loaded version may be gone
			f.pass = pass{}
			continue
		}
		for _, r := range page.Records {
			f.pass.bytes += len(r.Value)
			_ = f.pass.store.Apply(store.Record(r), 0) // the registry also skips an unreadable record, and logs it
		}
		f.pass.next = schemaapi.Read{Generation: page.Generation, From: page.Next}
		if page.Last {
			f.visible.Store(f.pass.store)
			return page.Mirror, nil
		}
	}
}

// storeCatalog implements catalog.
type storeCatalog struct{ store *store.Store }

func (c storeCatalog) numbers(_ context.Context, guid schema.GUID) ([]int32, error) {
	return inDefaultContext(c.store.ByGUID(guid)), nil
}

func inDefaultContext(ids []store.ContextID) (numbers []int32) {
	for _, id := range ids {
		if id.Context == store.DefaultContext {
			numbers = append(numbers, id.ID)
		}
	}
	return numbers
}

func (c storeCatalog) subjects(_ context.Context, id int32) (subjects []string, _ error) {
	versions, _ := c.store.VersionsOfID(id, "", true)
	for _, v := range versions {
		subjects = append(subjects, v.Subject)
	}
	return subjects, nil
}

func (c storeCatalog) target(_ context.Context, name string) (string, error) {
	return c.store.Resolve(name), nil
}

func (c storeCatalog) text(_ context.Context, id int32) (*serde.Stored, error) {
	one := c.store.ByID(id, "")
	if one == nil {
		return nil, fmt.Errorf("schema ID %d has just been deleted", id)
	}
	// A missing reference does not affect the ID. The parser reports it if the schema is needed.
	sources, _ := schema.Resolve(one.Qualified(), func(r schema.Reference) (string, []schema.Reference, error) {
		target := c.store.Version(r.Subject, int32(r.Version), true)
		if target == nil {
			return "", nil, fmt.Errorf("reference %s is missing", r.Name)
		}
		return target.Text, target.Qualified(), nil
	})
	return &serde.Stored{Type: one.Type, Text: one.Text, Sources: sources}, nil
}
