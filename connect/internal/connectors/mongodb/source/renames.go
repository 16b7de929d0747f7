package source

import (
	"context"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
)

// findRenames returns the names that collections have received since the last search, and the time up to which it has
// searched. The user's pipeline may have removed those events, so it reads them from a second stream. It stays behind
// the first stream, which handles the renames that it receives.
func (t *task) findRenames(ctx context.Context) (names map[string]bool, searched int64, err error) {
	end, searched := client.TokenTime(t.at.token), t.at.renames
	if !t.hidesEvents || !t.copies || t.copiesOnly || searched == 0 {
		return nil, lastWrite(t.at.token), nil
	}
	return t.renamesBetween(ctx, searched, end)
}

// awaitRenames hides from the ledger that a listed collection has replaced another one, if the stream has yet to
// deliver the rename. That event causes a truncate and a copy, so a copy before it would be a second one. If the
// pipeline removes the event, a later listing finds the collection.
func (t *task) awaitRenames(ctx context.Context, listed []sighting) error {
	if t.copiesOnly || t.ledger == nil {
		return nil
	}
	var ahead map[string]bool
	for i, s := range listed {
		old, _ := t.ledger.get(s.namespace)
		if old.uuid == (digest{}) || old.uuid == s.uuid {
			continue
		}
		if ahead == nil {
			now, err := clusterTime(ctx, t.conn)
			if err == nil {
				ahead, _, err = t.renamesBetween(ctx, client.TokenTime(t.at.token), now)
			}
			if err != nil {
				return err
			}
		}
		if ahead[s.namespace] {
			listed[i].uuid = old.uuid
		}
	}
	return nil
}

// renamesBetween returns the new names after one time and up to another, and the time up to which it has searched.
func (t *task) renamesBetween(ctx context.Context, searched, end int64) (names map[string]bool, _ int64, err error) {
	names = map[string]bool{}
	for before := int64(0); searched < end && searched > before; { // a rename or a drop can close a stream
		before = searched
		searched, err = t.searchRenames(ctx, searched, end, names)
		if client.IsTruncated(err) {
			return names, end, nil
		}
		if err != nil {
			return nil, 0, err
		}
	}
	return names, searched, nil
}

// searchRenames adds the new names after one time and up to another, as far as one stream gets. It returns that time.
func (t *task) searchRenames(ctx context.Context, after, end int64, names map[string]bool) (int64, error) {
	options := bson.D("startAtOperationTime", bson.Of64(bson.Timestamp, after+1))
	wanted := bson.D("$match", bson.D("operationType", bson.D("$in", bson.A[any]("rename", "invalidate"))))
	stream, err := t.aggregate(ctx, t.conn, options, []bson.Doc{wanted}, bson.Value{})
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	for before := int64(0); after < end && after > before && !stream.Done(); {
		err = stream.Fetch(ctx, probeEvents, probeWait)
		if err != nil {
			return 0, err
		}
		before = after
		var e event
		for _, d := range stream.Batch {
			parseEvent(d, &e)
			at := client.TokenTime(e.token)
			if e.operation == "rename" && at <= end && at > t.replacedAt[e.target()] {
				names[e.target()] = true
			}
			after = max(after, min(end, at))
		}
		after = max(after, min(end, lastWrite(stream.Token)))
	}
	return after, nil
}
