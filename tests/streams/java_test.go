package streams

import (
	"cmp"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

var (
	rewrite  = flag.Bool("rewrite", false, "record the results of Kafka Streams in "+recorded)
	programs = flag.Uint64("programs", 200, "number of generated programs to run with Kafka Streams")
)

// recorded holds a line for each program: its seed, and a digest of Java's results for each operator.
const recorded = "testdata/kafka-streams.txt"

// result is a record that an operator emitted for the input record with the index step.
type result struct {
	step       int
	key, value string
	time       int64
	headers    string
}

// normalize removes intended differences, which docs/differences-from-kafka.md lists, from the
// results of an operator. Interpreter.java removes the others.
func normalize(o operator, results []result) []result {
	if o.result != finalResult {
		return results
	}
	results = slices.Clone(results)
	switch o.name {
	case "outerJoinStreams": // unmatched records are emitted later than in Java
		var matches, unmatched []result
		for _, r := range results {
			if len(r.value) == 4 && r.key != "-" { // see joiner
				r.step = 0
				unmatched = append(unmatched, r)
			} else {
				matches = append(matches, r)
			}
		}
		slices.SortFunc(unmatched, func(a, b result) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
		return append(matches, unmatched...)
	case "joinForeign": // in Java, the right row can raise the timestamp of a tombstone
		for i, r := range results {
			if r.value == "-" {
				results[i].time = 0
			}
		}
	case "sessions", "sliding":
		if o.c == 1 { // Java emits a suppressed window 1 ms earlier, and again if it then changes
			results = slices.DeleteFunc(results, func(r result) bool { return strings.HasPrefix(r.key, "end") })
			for i := range results {
				results[i].step = 0
			}
		}
		return lastPerStep(results) // Java can emit a window twice for one record
	case "groupCount", "groupSum": // one row can replace another row in a single update
		return lastPerStep(results)
	}
	return results
}

// lastPerStep returns the last result of each key in each step, ordered by step and key.
func lastPerStep(results []result) []result {
	order := func(a, b result) int { return cmp.Or(a.step-b.step, strings.Compare(a.key, b.key)) }
	slices.Reverse(results)
	slices.SortStableFunc(results, order)
	return slices.CompactFunc(results, func(a, b result) bool { return order(a, b) == 0 })
}

// withoutMerged removes the suppressed sessions that Java emitted and then merged into a longer
// session. Java emits a session 1 ms before it stops accepting records.
func withoutMerged(results []result) (kept []result) {
	bounds := func(r result) (key string, start, end int64) {
		i := strings.LastIndex(r.key, "[")
		_, _ = fmt.Sscanf(r.key[i:], "[%d,%d]", &start, &end) // see windowed
		return r.key[:i], start, end
	}
	for i, r := range results {
		key, start, end := bounds(r)
		if !slices.ContainsFunc(results[i+1:], func(later result) bool {
			k, from, to := bounds(later)
			return k == key && from <= start && end <= to
		}) {
			kept = append(kept, r)
		}
	}
	return kept
}

// digests returns the line of a program in the recorded file.
func digests(p *program, results [][]result) string {
	line := fmt.Sprint(p.seed)
	for i, o := range p.operators {
		sum := sha256.Sum256(fmt.Append(nil, normalize(o, results[i])))
		line += fmt.Sprintf(" %x", sum[:3])
	}
	return line
}

// TestLikeRecordedKafkaStreams is TestLikeKafkaStreams without Java.
func TestLikeRecordedKafkaStreams(t *testing.T) {
	text, err := os.ReadFile(recorded)
	if err != nil {
		t.Fatal(err)
	}
	covered := map[string]bool{}
	for seed, want := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		p := generate(uint64(seed))
		results := p.run(t)
		if got := digests(p, results); got != want {
			t.Fatalf("the results differ; run TestLikeKafkaStreams with HEAVY_TESTS=1 for details\ngot  %s\nwant %s", got, want)
		}
		for i, o := range p.operators {
			covered[o.name] = covered[o.name] || len(results[i]) > 0
		}
	}
	for _, name := range operatorNames {
		if !covered[name] {
			t.Errorf("no program has a result of %s", name)
		}
	}
}

// TestLikeKafkaStreams runs generated programs with this library and with Kafka Streams. After each
// input record, it compares the key, value, timestamp and headers of every result of every operator.
func TestLikeKafkaStreams(t *testing.T) {
	jars := kafkajvm.StreamsTest(t)
	var all []*program
	var text strings.Builder
	java := make([][][]result, *programs)
	for seed := range *programs {
		p := generate(seed)
		all, java[seed] = append(all, p), make([][]result, len(p.operators))
		text.WriteString(p.String())
	}
	dir := t.TempDir()
	jars.Run(t, text.String(), filepath.Join("testdata", "Interpreter.java"), dir)
	file, err := os.ReadFile(filepath.Join(dir, "results.txt"))
	if err != nil {
		t.Fatal(err)
	}
	output := string(file)
	for line := range strings.Lines(output) {
		var seed, index int
		var r result
		if _, err := fmt.Sscan(line, &seed, &index, &r.step, &r.key, &r.value, &r.time, &r.headers); err != nil {
			t.Fatalf("cannot parse %q: %v", line, err)
		}
		java[seed][index] = append(java[seed][index], r)
	}
	var lines strings.Builder
	for seed, p := range all {
		for i, o := range p.operators {
			if o.name == "sessions" && o.c == 1 {
				java[seed][i] = withoutMerged(java[seed][i])
			}
		}
		fmt.Fprintln(&lines, digests(p, java[seed]))
		ours := p.run(t)
		for i, o := range p.operators {
			got, want := normalize(o, ours[i]), normalize(o, java[seed][i])
			if slices.Equal(got, want) {
				continue
			}
			n := 0
			for n < min(len(got), len(want)) && got[n] == want[n] {
				n++
			}
			n = max(0, n-1)
			t.Errorf("seed %d, operator %d %v, from result %d:\ngot  %v\nJava %v", seed, i, o, n, got[n:min(n+4, len(got))], want[n:min(n+4, len(want))])
			break // the operators downstream differ too
		}
	}
	t.Logf("compared %d results of %d programs", strings.Count(output, "\n"), len(all))
	if *rewrite {
		if err := os.WriteFile(recorded, []byte(lines.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
