package batchtest

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// source is a topic with the columns k, g, n and m. The sources differ in their keys, key formats
// and numbers of partitions, so that joins must repartition in many ways.
type source struct {
	name       string
	kind       string // STREAM, TABLE, or empty for an undeclared topic
	key        []string
	keyFormat  string
	partitions int32
}

var (
	columns = []string{"k", "g", "n", "m"}
	typeOf  = map[string]string{"k": "VARCHAR", "g": "VARCHAR", "n": "INT", "m": "BIGINT"}
	sources = []source{
		{"s", "STREAM", []string{"k"}, "KAFKA", 3}, // in timestamp order, and without NULL keys
		{"r", "STREAM", []string{"g"}, "JSON", 2},
		{"t", "TABLE", []string{"k"}, "KAFKA", 3},
		{"u", "TABLE", []string{"k"}, "JSON", 4},
		{"v", "TABLE", []string{"k", "g"}, "JSON", 3},
		{"w", "TABLE", []string{"n"}, "KAFKA", 2},
		{"raw", "", []string{"k"}, "KAFKA", 3},
	}
)

// declaration returns the CREATE statement of a declared source.
func (s source) declaration() string {
	var list []string
	for _, c := range columns {
		text := c + " " + typeOf[c]
		if slices.Contains(s.key, c) {
			text += map[string]string{"STREAM": " KEY", "TABLE": " PRIMARY KEY"}[s.kind]
		}
		list = append(list, text)
	}
	return fmt.Sprintf("CREATE %s %s (%s) WITH (kafka_topic='%[2]s', key_format='%[4]s', value_format='JSON');", s.kind, s.name, strings.Join(list, ", "), s.keyFormat)
}

// event is a record. A nil value deletes a row.
type event struct {
	source
	row        map[string]any
	key, value []byte
	time       int64
}

// disorderMs limits how far a record is behind an earlier record.
const disorderMs = 20

func pick[T any](rng *rand.Rand, list ...T) T { return list[rng.IntN(len(list))] }

// newEvents returns the records of all sources. The values come from small sets, so that rows
// often match, repeat and replace each other.
func newEvents(seed uint64) []event {
	rng := rand.New(rand.NewPCG(seed, 1))
	events := make([]event, 150)
	for i := range events {
		e := event{source: pick(rng, sources...), row: map[string]any{}, time: int64(1000 + i)}
		value := map[string]any{}
		for _, c := range columns {
			isKey := slices.Contains(e.source.key, c)
			switch {
			case rng.IntN(7) == 0 && (!isKey || e.name == "r"):
			case typeOf[c] == "VARCHAR":
				e.row[c] = pick(rng, "a", "b", "c", "d", "ab")
			default:
				e.row[c] = rng.IntN(7) - 1
			}
			if !isKey {
				value[c] = e.row[c]
			}
		}
		if e.key = e.encodeKey(); e.kind != "TABLE" || rng.IntN(4) > 0 {
			e.value, _ = json.Marshal(value) // strings and numbers have a JSON form
		}
		if e.name != "s" {
			e.time -= rng.Int64N(disorderMs)
		}
		events[i] = e
	}
	return events
}

func (e event) encodeKey() []byte {
	v := e.row[e.source.key[0]]
	switch n, isInt := v.(int); {
	case v == nil:
		return nil
	case len(e.source.key) > 1:
		return fmt.Appendf(nil, `{"K":%q,"G":%q}`, v, e.row["g"])
	case e.keyFormat == "JSON":
		return fmt.Appendf(nil, "%q", v)
	case isInt:
		return binary.BigEndian.AppendUint32(nil, uint32(n))
	}
	return []byte(v.(string))
}

// loadScript returns the statements that store the rows of streams and the final rows of tables in
// PostgreSQL. The column ts holds the timestamp.
func loadScript(events []event) string {
	final := map[string]event{}
	for i, e := range events {
		if e.kind == "TABLE" {
			final[e.name+string(e.key)] = e
		} else {
			final[fmt.Sprint(i)] = e
		}
	}
	var b strings.Builder
	for _, s := range sources {
		fmt.Fprintf(&b, "CREATE TEMP TABLE IF NOT EXISTS %s (k VARCHAR, g VARCHAR, n INT, m BIGINT, ts BIGINT); DELETE FROM %[1]s;", s.name)
	}
	for _, id := range slices.Sorted(maps.Keys(final)) {
		if e := final[id]; e.value != nil {
			fmt.Fprintf(&b, "INSERT INTO %s VALUES (%s);", e.name, e.values())
		}
	}
	return b.String()
}

// values returns the columns and the timestamp as SQL literals.
func (e event) values() (text string) {
	for _, c := range columns {
		text += strings.Replace(fmt.Sprintf("'%v', ", e.row[c]), "'<nil>'", "NULL", 1)
	}
	return fmt.Sprint(text, e.time)
}

// tablesFirst moves the records of tables before those of streams.
func tablesFirst(events []event) []event {
	return slices.SortedStableFunc(slices.Values(events), func(a, b event) int { return cmp.Compare(b.kind, a.kind) })
}
