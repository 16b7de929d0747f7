package source

import (
	"context"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// appendTruncate appends the record that a drop of a collection would have, for a name that has lost its documents
// in another way. It appends nothing unless the topic is a copy of the collection and the format has truncates.
// A filtered copy gets none, because it would not restore the other documents.
func (t *task) appendTruncate(ctx context.Context, out []sdk.Record, namespace string, token bson.Doc) (
	_ []sdk.Record, truncated bool, err error,
) {
	if !t.copies || !t.tracks(namespace) || !t.wantsCopy(namespace) || t.limitsCopy(namespace) {
		return out, false, nil
	}
	database, collection := client.SplitNamespace(namespace)
	var e event
	parseEvent(bson.D("_id", token, "operationType", "drop", "ns", bson.D("db", database, "coll", collection),
		"clusterTime", bson.Of64(bson.Timestamp, client.TokenTime(token))), &e)
	with, err := t.appendEvent(ctx, out, &e)
	if err != nil || !e.truncates {
		return out, false, err
	}
	return with, true, nil
}

// appendRename appends the truncates for a rename. The old name has lost its documents, and so has a collection
// that had the new name.
func (t *task) appendRename(ctx context.Context, out []sdk.Record, e *event) (_ []sdk.Record, err error) {
	if e.operation != "rename" {
		return out, nil
	}
	out, e.truncates, err = t.appendTruncate(ctx, out, e.namespace, e.token)
	if err == nil && t.replaces(e.target()) {
		out, e.truncatesTarget, err = t.appendTruncate(ctx, out, e.target(), e.token)
	}
	return out, err
}

// target returns the new name in a rename event.
func (e *event) target() string {
	return e.doc.Get("to", "db").Text() + "." + e.doc.Get("to", "coll").Text()
}

// replaces reports whether the topic of a name has the documents of an earlier collection.
func (t *task) replaces(namespace string) bool {
	if t.ledger == nil {
		return false
	}
	_, known := t.ledger.get(namespace)
	return known && !t.created[namespace]
}

// truncateAll returns the truncates that precede the new copy of some collections, whose deletes may be missing.
func (t *task) truncateAll(ctx context.Context, names []string) (out []sdk.Record, err error) {
	complete := true
	for _, name := range names {
		var truncated bool
		out, truncated, err = t.appendTruncate(ctx, out, name, t.at.token)
		if err != nil {
			return nil, err
		}
		complete = complete && truncated
		if truncated {
			t.withdraw(name)
		}
	}
	if complete {
		t.withdraw("")
	}
	t.at.truncates = false
	t.stamp(out, t.currentOffset())
	return out, nil
}

// replaceEarlier returns the truncates for the topics that have the documents of an earlier copy, as after a reset of
// the offsets. They precede the first offset, so a kill repeats them.
func (t *task) replaceEarlier(ctx context.Context) (out []sdk.Record, err error) {
	copied := func(name string) bool { return t.tracks(name) && t.wantsCopy(name) }
	names, err := t.collections(ctx, t.conn, copied, nil)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		out, err = debezium.AppendReplacement(ctx, t.Task, out, t.topicOf(name), func() ([]sdk.Record, error) {
			events, _, err := t.appendTruncate(ctx, nil, name, t.at.token)
			return events, err
		})
		if err != nil {
			return nil, err
		}
	}
	out, err = t.appendRemoved(ctx, out)
	t.fresh = err != nil
	return out, err
}

// appendRemoved appends the truncates for the topics of the collections that no longer exist.
func (t *task) appendRemoved(ctx context.Context, out []sdk.Record) ([]sdk.Record, error) {
	// Excluded collections count too, because the topic of "a b" ends in a_b.
	all, err := t.collections(ctx, t.conn, func(string) bool { return true }, nil)
	if err != nil {
		return nil, err
	}
	present := map[string]bool{}
	for _, namespace := range all {
		present[t.topicOf(namespace)] = true
	}
	return debezium.AppendRemoved(ctx, t.Task, out, present, func(database, name string) ([]sdk.Record, error) {
		events, truncated, err := t.appendTruncate(ctx, nil, database+"."+name, t.at.token)
		if !truncated {
			return nil, err
		}
		_, err = t.conn.Run(ctx, database, bson.D("find", name, "limit", 1, "singleBatch", true))
		if client.Code(err) == client.Unauthorized { // the listing omits what the user may not read
			return nil, nil
		}
		return events, err
	})
}
