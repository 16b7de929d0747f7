package sink

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
)

// arrange reorders steps, so that they need fewer requests. A request has one collection and one kind of write.
// No step passes the report of a record. isPlain is asked only about collections with mixed writes.
func arrange(steps []step, isPlain func(namespace string) bool) []step {
	out := make([]step, 0, len(steps))
	for len(steps) > 0 {
		n := slices.IndexFunc(steps, func(s step) bool { return s.problem != nil })
		switch n {
		case 0:
			out, steps = append(out, steps[0]), steps[1:]
			continue
		case -1:
			n = len(steps)
		}
		for _, group := range byNamespace(steps[:n]) {
			deletes := func(s step) bool { return s.document == nil }
			writes := func(s step) bool { return s.document != nil }
			first := slices.IndexFunc(group, writes)
			if first >= 0 && slices.ContainsFunc(group[first:], deletes) && isPlain(group[0].namespace) {
				out = appendDeletesFirst(out, group)
			} else {
				out = append(out, group...)
			}
		}
		steps = steps[n:]
	}
	return out
}

// byNamespace splits steps by their collection, and retains their order in each.
func byNamespace(steps []step) (groups [][]step) {
	if !slices.ContainsFunc(steps, func(s step) bool { return s.namespace != steps[0].namespace }) {
		return [][]step{steps}
	}
	index := map[string]int{}
	for _, s := range steps {
		i, ok := index[s.namespace]
		if !ok {
			i, groups = len(groups), append(groups, nil)
			index[s.namespace] = i
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}

// appendDeletesFirst appends the deletes of one collection, and then the writes that no later delete undoes.
// The writes retain their order, and an earlier delete only frees the values of a unique index, so valid changes
// remain valid. No step passes a step whose document is not known.
func appendDeletesFirst(out, steps []step) []step {
	for len(steps) > 0 {
		var ids []string
		lastDelete := map[string]int{}
		for i := range steps {
			id, ok := steps[i].identity()
			if !ok {
				break
			}
			ids = append(ids, id)
			if steps[i].document == nil {
				lastDelete[id] = i + 1
			}
		}
		for i, id := range ids {
			if lastDelete[id] == i+1 {
				out = append(out, steps[i])
			}
		}
		for i, id := range ids {
			if lastDelete[id] <= i {
				out = append(out, steps[i])
			}
		}
		end := min(len(ids)+1, len(steps))
		out, steps = append(out, steps[len(ids):end]...), steps[end:]
	}
	return out
}

// identity returns a text that two writes share exactly if they concern the same _id. It reports false if the
// write selects its document in another way.
func (w *write) identity() (string, bool) {
	id := w.document.Get("_id")
	if w.filter != nil {
		for name := range w.filter.All() {
			if string(name) != "_id" {
				return "", false
			}
		}
		id = w.filter.Get("_id", "$eq")
	}
	var space [64]byte
	text, ok := appendIdentity(space[:0], id)
	return string(text), ok
}

// appendIdentity supports the types for which it is simple to tell which values MongoDB treats as equal.
func appendIdentity(to []byte, v bson.Value) (_ []byte, ok bool) {
	switch v.Type {
	case bson.Int32, bson.Int64:
		return binary.LittleEndian.AppendUint64(append(to, byte(bson.Int64)), uint64(v.Int())), true
	case bson.String, bson.ObjectID, bson.Binary, bson.Date, bson.Boolean:
		return append(append(to, byte(v.Type)), v.Data...), true
	case bson.Document:
		to = append(to, byte(v.Type))
		for name, field := range v.Doc().All() {
			if to, ok = appendIdentity(to, field); !ok {
				return to, false
			}
			to = append(append(to, name...), 0)
		}
		return append(to, 0), true
	}
	return to, false
}

// collectionAge is how long the task relies on the options of a collection.
const collectionAge = 30 * time.Second

// isPlain reports whether different values of _id denote different documents of a collection. A collation can make
// strings equal, and a time series has no unique _id. If the options cannot be read, the writes keep their order.
func (t *task) isPlain(ctx context.Context, namespace string) bool {
	if t.Now().Sub(t.plainSince) > collectionAge {
		t.plain, t.plainSince = map[string]bool{}, t.Now()
	}
	if plain, known := t.plain[namespace]; known || t.dial(ctx) != nil {
		return plain
	}
	database, collection := client.SplitNamespace(namespace)
	found, err := t.conn.Query(ctx, database,
		bson.D("listCollections", 1, "filter", bson.D("name", collection), "cursor", bson.D()))
	if err == nil {
		defer found.Close()
	}
	t.plain[namespace] = err == nil && !slices.ContainsFunc(found.Batch, func(d bson.Doc) bool {
		return d.Get("type").Text() != "collection" || !d.Get("options", "collation").Absent()
	})
	return t.plain[namespace]
}

// firstRecord returns the index of the first record that has a step.
func firstRecord(steps []step) int {
	return slices.MinFunc(steps, func(a, b step) int { return cmp.Compare(a.record, b.record) }).record
}
