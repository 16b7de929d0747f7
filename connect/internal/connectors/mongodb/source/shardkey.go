package source

import (
	"context"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
)

// shardKey returns the key pattern of a sharded collection if the records' keys contain it, or nil.
func (t *task) shardKey(ctx context.Context, namespace string) (bson.Doc, error) {
	if !t.keysHaveShardKey || !t.conn.Router() {
		return nil, nil
	}
	found, err := t.conn.Query(ctx, "config", bson.D("find", "collections", "filter", bson.D("_id", namespace), "singleBatch", true))
	if client.Code(err) == client.Unauthorized {
		t.announce(namespace, "was copied without its shard key, so the keys of the copy differ from those of its changes if it is sharded: grant the user find on config.collections")
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer found.Close()
	if len(found.Batch) == 0 || found.Batch[0].Get("dropped").True() || found.Batch[0].Get("unsplittable").True() {
		return nil, nil
	}
	return found.Batch[0].Get("key").Doc(), nil
}

// documentKey returns an expression for the field documentKey of a document's events: the fields of the
// shard key that the document has, and then _id.
func documentKey(shardKey bson.Doc) bson.Doc {
	if shardKey == nil {
		return bson.D("_id", "$_id")
	}
	if shardKey.Get("_id").Type == bson.Missing {
		shardKey = shardKey.With("_id", 1)
	}
	var fields []bson.Doc
	for name := range shardKey.All() { // a name may contain dots, which an object literal does not accept
		fields = append(fields, bson.D("k", string(name), "v", "$"+string(name)))
	}
	present := bson.D("$ne", bson.A[any](bson.D("$type", "$$this.v"), "missing"))
	return bson.D("$arrayToObject", bson.D("$filter", bson.D("input", bson.A(fields...), "cond", present)))
}
