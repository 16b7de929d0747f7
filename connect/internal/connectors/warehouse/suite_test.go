package warehouse_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// suite runs the tests that every warehouse sink must pass.
func suite(t *testing.T, s service) {
	for name, test := range map[string]func(*testing.T, service){
		"killed inserts": killedInserts, "killed upserts": killedUpserts, "competing tasks": competingTasks, "late task": lateTask,
		"recreated topic and table": recreated, "invalid records": invalidRecords, "partitions": partitions, "older topic": olderTopic,
	} {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}

func kills() int {
	if peer.HeavyEnabled() {
		return 100
	}
	return 12
}

func killedInserts(t *testing.T, s service) {
	n := 10 * kills()
	s.bench(t, "").KillSink(sdktest.Records("inserts", sdktest.Changing(n)...), kills(), 1)
	var want []string
	for i := range n {
		more := "NULL"
		if i >= n/3 && i < 2*n/3 {
			more = fmt.Sprint(i, ".5")
		}
		want = append(want, fmt.Sprintf("%d|%d|ž%d|%s", i, i, i, more))
	}
	s.expect(t, "inserts", "id n name more", want...)
}

// The table equals a model after Debezium events, whose timestamps are out of order.
func killedUpserts(t *testing.T, s service) {
	random, model := rand.New(rand.NewPCG(1, 1)), map[int32]string{}
	records := sdktest.Records("shop_orders", make([]sdk.Data, 10*kills())...)
	for i := 0; i < len(records); i++ {
		id, name := random.Int32N(40), fmt.Sprint("v", i)
		if model[id] = name; random.IntN(4) == 0 && i+1 < len(records) {
			name = ""
			delete(model, id)
		}
		records[i].Key, records[i].Value = event(id, name)
		if records[i].Time = records[i].Time.Add(-time.Duration(random.IntN(50)) * time.Millisecond); name == "" {
			i++
			records[i].Key = records[i-1].Key // a tombstone
		}
	}
	s.bench(t, s.upserts).KillSink(records, kills(), 2)
	var want []string
	for id, name := range model {
		want = append(want, fmt.Sprint(id, "|", name))
	}
	s.expect(t, "shop_orders", "id name", want...)
}

// Tasks that believe that they own the same partition write each record once.
func competingTasks(t *testing.T, s service) {
	records := numbered("competing", 60)
	var running sync.WaitGroup
	for size := 3; size <= 5; size++ {
		task := s.open(t, "")
		running.Go(func() {
			for batch := range slices.Chunk(records, size) {
				if deliver(t.Context(), task, batch) != nil { // the other tasks may fence it repeatedly
					return
				}
			}
		})
	}
	running.Wait()
	check(t, s.bench(t, "").TryPut(records))
	s.expect(t, "competing", "id", numbers(60)...)
}

// A task that has lost its partition cannot undo a newer change. A new task orders its changes after
// a committed change with a later timestamp.
func lateTask(t *testing.T, s service) {
	records := events("late", 1, "a", "b", "c", "d")
	records[2].Time = records[2].Time.Add(time.Hour)
	late := s.open(t, s.upserts)
	check(t, deliver(t.Context(), late, records[:1]))
	check(t, deliver(t.Context(), s.open(t, s.upserts), records[1:3]))
	check(t, deliver(t.Context(), late, records[1:2]))
	s.expect(t, "late", "name", "c")
	check(t, deliver(t.Context(), s.open(t, s.upserts), records[3:]))
	s.expect(t, "late", "name", "d")
}

// Stored offsets do not swallow the records of a recreated topic, or a reload of a dropped table.
func recreated(t *testing.T, s service) {
	b, again := s.bench(t, ""), numbered("recreated", 2)
	for i := range again {
		again[i].Time = again[i].Time.Add(time.Hour)
	}
	for _, records := range [][]sdk.Record{numbered("recreated", 3), again, again} {
		check(t, b.TryPut(records))
	}
	s.expect(t, "recreated", "id", "0", "1", "2", "0", "1")
	s.drop("recreated")
	check(t, b.TryPut(again))
	s.expect(t, "recreated", "id", "0", "1")
}

// The records of a recreated topic are not mistaken for duplicates if their timestamps are not newer.
func olderTopic(t *testing.T, s service) {
	withID := func(id byte, n int) []sdk.Record {
		records := numbered("older", n)
		for i := range records {
			records[i].TopicID[0] = id
		}
		return records
	}
	b := s.bench(t, "")
	check(t, b.TryPut(withID(1, 2)))
	check(t, b.TryPut(withID(1, 3)))
	task := s.open(t, "")
	for range 2 { // the second attempt must not get past the records either
		wantError(t, deliver(t.Context(), task, withID(2, 5)), "set the connector's offset for the partition to 3")
	}
	s.expect(t, "older", "id", numbers(3)...)
	check(t, b.TryPut(withID(2, 5)[3:]))
	check(t, b.TryPut(withID(2, 5)[3:]))
	s.expect(t, "older", "id", numbers(5)...)
}

// A value that the warehouse would alter or skip fails only its own record.
func invalidRecords(t *testing.T, s service) {
	trial := s.trial("invalid", "")
	trial.Records = numbered("invalid", 15)
	for offset, value := range map[int64]any{
		6: object{"id": 6.5}, 7: object{"id": "seven"}, 8: "not an object", 9: object{"id": int64(9), "s": "\xff"}, 10: object{"id": int64(10), "ID": int64(1)},
		11: object{"id": int64(11), "s": strings.Repeat("x", 9<<20)}, 12: structOf("id", sdk.Required(sdk.Int64), int64(12), "t", logical(sdk.Int64, "time.MicroTime"), int64(-1)).Value,
		13: structOf("id", sdk.Required(sdk.Int64), int64(13), "at", logical(sdk.Int64, "time.MicroTimestamp"), int64(math.MaxInt64)).Value,
	} {
		trial.Records[offset].Value.Value, trial.Unwritable = value, append(trial.Unwritable, offset)
	}
	trial.Run(t)
	b, records := s.bench(t, s.upserts), events("keys", 1, "a", "__debezium_unavailable_value", "b")
	records[2].Key = sdk.Data{}
	if check(t, b.TryPut(records)); len(b.Rejected) != 2 {
		t.Errorf("rejected %v", b.Rejected)
	}
	s.expect(t, "keys", "name", "a")
}

// Partitions have separate positions, and a revoked partition's buffer is not written.
func partitions(t *testing.T, s service) {
	records := numbered("partitions", 6)
	for i := range records {
		records[i].From.Partition, records[i].Offset = int32(i%3), int64(i/3)
	}
	task := s.open(t, "")
	check(t, deliver(t.Context(), task, records[:3]))
	check(t, task.Put(t.Context(), records[3:]))
	task.(sdk.PartitionCloser).ClosePartitions([]sdk.TopicPartition{records[1].From})
	check(t, deliver(t.Context(), task, records[4:5]))
	s.expect(t, "partitions", "id", numbers(6)...)
}

const (
	hardText   = "it's \"q\" \\ \\N\n\t😀,'); DROP TABLE t; --"
	allColumns = "id big exact ratio flag text empty nothing day clock at zoned"
)

// allTypes returns records with values that other connectors are known to alter.
func allTypes(topic string, n int) []sdk.Record {
	inner, tags := structOf("a", sdk.Required(sdk.Int32), int32(1)), &sdk.Schema{Type: sdk.Array, Optional: true, Elem: sdk.Required(sdk.String)}
	return sdktest.Records(topic, slices.Repeat([]sdk.Data{structOf(
		"id", sdk.Required(sdk.Int8), int8(-1), "big", sdk.Required(sdk.Int64), int64(10000000001922601), "exact", sdk.DecimalSchema(2), decimal("-12345678901234567890.05"),
		"ratio", sdk.Required(sdk.Float32), float32(0.1), "flag", sdk.Required(sdk.Boolean), false, "text", sdk.Required(sdk.String), hardText,
		"empty", sdk.Required(sdk.String), "", "nothing", sdk.Optional(sdk.String), nil, "day", logical(sdk.Int32, "time.Date"), int32(-1),
		"clock", logical(sdk.Int64, "time.MicroTime"), int64(3723000001), "at", logical(sdk.Int64, "time.MicroTimestamp"), int64(-1),
		"zoned", logical(sdk.String, "time.ZonedTimestamp"), "2024-02-29T01:00:00.5+02:00", "bytes", sdk.Required(sdk.Bytes), []byte{0, 255},
		"inner", inner.Schema, inner.Value, "tags", tags, []any{"x", "y"},
	)}, n)...)
}

// allTypesRow is the row for allTypes, with timestamps in ISO 8601.
const allTypesRow = "-1|10000000001922601|-12345678901234567890.05|0.1|false|" + hardText + "||NULL|1969-12-31|01:02:03.000001|1969-12-31T23:59:59.999999Z|2024-02-28T23:00:00.5Z"

// hostile runs a trial for each fault of an HTTP server. start returns a service, the server in front
// of the service, and the properties that select that server.
func hostile(t *testing.T, start func(t *testing.T, fault sdktest.HTTPFault) (service, *sdktest.HostileServer, string), timeoutKey string) {
	for _, fault := range append(sdktest.HTTPFaults(), sdktest.Respond("login page", 200, "<html>"), sdktest.Respond("empty object", 200, "{}"), sdktest.Respond("bad request", 400, "{}")) {
		if !peer.HeavyEnabled() && fault.Name != "response lost" && fault.Name != "login page" {
			continue
		}
		t.Run(fault.Name, func(t *testing.T) {
			t.Parallel()
			s, server, properties := start(t, fault)
			trial := s.trial("t", properties)
			trial.Inject = func() {
				if server.Inject(); fault.Name == "timeout" {
					trial.Config[timeoutKey] = "100"
				}
			}
			trial.Heal = func() { server.Heal(); delete(trial.Config, timeoutKey) }
			trial.Run(t)
			s.expect(t, "t", "id", numbers(9)...)
		})
	}
}
