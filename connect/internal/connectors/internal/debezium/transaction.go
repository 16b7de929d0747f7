package debezium

import (
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// Transactions produces Debezium's transaction metadata. After a restart within a transaction, a
// connector counts the stored changes again, so offsets do not need to hold the counts.
type Transactions struct {
	topic                    string
	key, value, entry, block *sdk.Schema

	total       int64
	counts      map[string]int64 // events for each data collection
	collections []string         // the keys of counts, in order of appearance
}

// NewTransactions returns nil unless provide.transaction.metadata is set. It also reads
// topic.prefix, topic.delimiter and topic.transaction.
func NewTransactions(c *sdk.Config) *Transactions {
	if !c.Bool("provide.transaction.metadata") {
		return nil
	}
	t := &Transactions{topic: Topic(c, c.Text("topic.transaction")), counts: map[string]int64{}, block: TransactionSchema()}
	t.key, t.value = Named(sdk.Object, "io.debezium.connector.common.TransactionMetadataKey"), Named(sdk.Object, "io.debezium.connector.common.TransactionMetadataValue")
	t.entry = Named(sdk.Object, "event.collection").AsOptional()
	t.key.Fields = []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.String)}}
	t.entry.Fields = []sdk.Field{{Name: "data_collection", Schema: sdk.Required(sdk.String)}, {Name: "event_count", Schema: sdk.Required(sdk.Int64)}}
	t.value.Fields = []sdk.Field{
		{Name: "status", Schema: sdk.Required(sdk.String)}, {Name: "id", Schema: sdk.Required(sdk.String)}, {Name: "event_count", Schema: sdk.Optional(sdk.Int64)},
		{Name: "data_collections", Schema: &sdk.Schema{Type: sdk.Array, Optional: true, Elem: t.entry}}, {Name: "ts_ms", Schema: sdk.Required(sdk.Int64)},
	}
	return t
}

// Begin starts a transaction. t may be nil.
func (t *Transactions) Begin() {
	if t != nil {
		t.total, t.collections = 0, t.collections[:0]
		clear(t.counts)
	}
}

// Count counts an event. t may be nil.
func (t *Transactions) Count(collection string) {
	if t == nil {
		return
	}
	if t.counts[collection] == 0 {
		t.collections = append(t.collections, collection)
	}
	t.counts[collection]++
	t.total++
}

// Total returns the number of events in the current transaction. t may be nil.
func (t *Transactions) Total() int64 {
	if t == nil {
		return 0
	}
	return t.total
}

// Block returns the transaction field of the event that was counted last.
func (t *Transactions) Block(id, collection string) *sdk.Struct {
	return &sdk.Struct{Schema: t.block, Values: []any{id, t.total, t.counts[collection]}}
}

// Boundary returns the event of the current transaction whose status is BEGIN or END.
func (t *Transactions) Boundary(status, id string, when time.Time) *sdk.Record {
	value := sdk.NewStruct(t.value)
	if status == "END" {
		entries := []any{}
		for _, collection := range t.collections {
			entries = append(entries, &sdk.Struct{Schema: t.entry, Values: []any{collection, t.counts[collection]}})
		}
		value.Set("event_count", t.total).Set("data_collections", entries)
	}
	value.Set("status", status).Set("id", id).Set("ts_ms", when.UnixMilli())
	return &sdk.Record{
		Topic: t.topic, Partition: -1,
		Key: sdk.Data{Schema: t.key, Value: &sdk.Struct{Schema: t.key, Values: []any{id}}}, Value: sdk.Data{Schema: t.value, Value: value},
	}
}
