package streams_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

var libs = flag.String("kafka-streams", "",
	"directory with the jars of tests/peers/java/streams-test: save the results of Kafka Streams in results.txt")

// likeJava builds the topologies of testdata/java/Topologies.java.
func likeJava(t *testing.T) *streams.Topology {
	b := streams.New("go").WithoutWatermarks()
	clicks, buys := streams.From(b, "clicks", text{}, number{}), streams.From(b, "buys", text{}, number{})
	prices, stock := streams.TableFrom(b, "prices", text{}, number{}), streams.TableFrom(b, "stock", text{}, number{})
	sum := func(a, b int64) int64 { return a + b }
	both := func(a, b *int64) int64 {
		n := int64(0)
		if a != nil {
			n = *a
		}
		if b != nil {
			n += 1000 * *b
		}
		return n
	}
	left := func(a int64, b *int64) int64 { return both(&a, b) }
	inner := func(a, b int64) int64 { return both(&a, &b) }
	windows := func(t streams.Table[streams.Windowed[string], int64], topic string) {
		streams.SelectKey(t.ToStream(), func(w streams.Windowed[string], _ int64) string {
			return fmt.Sprintf("%s[%d,%d]", w.Key, w.Start.UnixMilli(), w.End.UnixMilli())
		}).To(topic)
	}
	const s = time.Second

	streams.MapValues(clicks.Present().Filter(func(_ string, v int64) bool { return v%2 == 0 }), func(v int64) int64 { return v * 10 }).To("s-filter-map")
	streams.GroupBy(clicks.Present(), func(_ string, v int64) string { return fmt.Sprint("mod", v%3) }).Count("count").To("t-count")
	clicks.Group().Reduce("sum", sum).To("t-sum")
	windows(streams.CountWindows(clicks.Group().Windowed(streams.Tumbling(10*s).Grace(5*s)), "tumbling"), "t-tumbling")
	windows(streams.ReduceWindows(clicks.Group().Windowed(streams.Hopping(10*s, 4*s).Grace(5*s)), "hopping", sum), "t-hopping")
	windows(streams.CountWindows(clicks.Group().Windowed(streams.Sessions(2*s).Grace(5*s)), "sessions"), "t-sessions")
	windows(streams.ReduceWindows(clicks.Group().Windowed(streams.Sliding(7*s).Grace(5*s)), "sliding", sum), "t-sliding")
	streams.JoinTable(clicks, "priced", prices, streams.Left(left)).To("s-stream-table")
	streams.JoinTables(prices, stock, streams.Outer(both)).To("t-tables")
	streams.JoinForeign(prices, stock, "foreign", func(_ string, v int64) (string, bool) { return fmt.Sprint("k", v%4), true }, streams.Left(left)).To("t-foreign")
	streams.JoinStreams(clicks, buys, "inner", streams.Within(4*s).Grace(60*s), streams.Inner(inner)).To("s-inner")
	streams.JoinStreams(clicks, buys, "outer", streams.Within(4*s).Grace(60*s), streams.Outer(both)).To("s-outer")
	streams.GroupTable(prices, func(_ string, v int64) (string, int64) { return fmt.Sprint("mod", v%3), v }).Count("grouped").To("t-grouped")
	return build(t, b)
}

// TestLikeKafkaStreams compares the results with those of Kafka Streams. The input has out-of-order
// records, late records, tombstones and null keys.
func TestLikeKafkaStreams(t *testing.T) {
	stateDir := filepath.Join("testdata", "java")
	input, golden := filepath.Join(stateDir, "input.txt"), filepath.Join(stateDir, "results.txt")
	if *libs != "" {
		out, err := exec.CommandContext(t.Context(), "java", "-cp", *libs+"/*", filepath.Join(stateDir, "Topologies.java"), input).Output()
		if err != nil {
			t.Fatalf("Kafka Streams: %v", err)
		}
		if err := os.WriteFile(golden, out, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	d := streamstest.New(t, likeJava(t))
	lines, err := os.ReadFile(input)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(lines)) {
		f := strings.Fields(line)
		bytes := func(s string, b []byte) []byte {
			if s == "-" {
				return nil
			}
			return b
		}
		v, _ := strconv.ParseInt(f[2], 10, 64)
		value, _ := number{}.Encode(v)
		ms, err := strconv.ParseInt(f[3], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		streamstest.Input(d, f[0], text{}, number{}).SendBytes(bytes(f[1], []byte(f[1])), bytes(f[2], value), time.UnixMilli(ms))
	}
	results, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(results)) {
		topic, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		rows, table := []string{}, map[string]string{}
		for _, r := range streamstest.Output(d, topic, text{}, number{}).Read() {
			key, value := r.Key, fmt.Sprint(r.Value)
			if r.NoKey {
				key = "null"
			}
			if r.Null {
				value = "null"
				delete(table, key)
			} else {
				table[key] = key + "=" + value
			}
			rows = append(rows, key+"="+value)
		}
		if strings.HasPrefix(topic, "t-") {
			rows = slices.Collect(maps.Values(table))
		}
		slices.Sort(rows)
		compareRows(t, topic, rows, strings.Fields(want))
	}
}

// compareRows reports the rows that only one side has.
func compareRows(t *testing.T, topic string, got, want []string) {
	t.Helper()
	count := map[string]int{}
	for _, r := range got {
		count[r]++
	}
	for _, r := range want {
		count[r]--
	}
	var ours, theirs []string
	for _, r := range slices.Sorted(maps.Keys(count)) {
		for range count[r] {
			ours = append(ours, r)
		}
		for range -count[r] {
			theirs = append(theirs, r)
		}
	}
	if len(ours)+len(theirs) > 0 {
		t.Errorf("%s has %d rows, Kafka Streams %d\nonly here  %.800s\nonly there %.800s", topic, len(got), len(want), ours, theirs)
	}
}
