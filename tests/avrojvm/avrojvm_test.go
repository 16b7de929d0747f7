// Package avrojvm compares Moldau's Avro schema handling with Apache Avro for Java.
package avrojvm_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/registry/compat"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// pairs is the number of schema pairs to compare.
const pairs = 8000

// TestCompatibilityMatchesJava generates and mutates schemas. Moldau and Java must agree on the
// canonical text and on reader/writer compatibility, including the kind, location and detail of
// every incompatibility.
func TestCompatibilityMatchesJava(t *testing.T) {
	jars := kafkajvm.Avro(t)
	rng := rand.New(rand.NewPCG(27, 3))
	input := make([][2]string, pairs)
	var stdin strings.Builder
	for i := range input {
		g := generator{rng: rng}
		reader := g.schema(0)
		writer := reader
		for range 1 + rng.IntN(3) {
			writer = g.change(writer)
		}
		input[i] = [2]string{reader, writer}
		fmt.Fprintf(&stdin, "%s\t%s\n", reader, writer)
	}
	program, err := filepath.Abs("testdata/Compatibility.java")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(jars.Run(t, stdin.String(), program), "\n"), "\n")
	if len(lines) != pairs {
		t.Fatalf("got %d results from Java", len(lines))
	}
	counts := make(map[string]int)
	for i, line := range lines {
		got, want := ours(input[i][0], input[i][1]), line
		if got != want {
			t.Errorf("reader %s\nwriter %s\nours %s\nJava %s", input[i][0], input[i][1], got, want)
			if counts["wrong"]++; counts["wrong"] > 5 {
				break
			}
		}
		_, verdict, _ := strings.Cut(want, "\t")
		kind, _, _ := strings.Cut(verdict, " ")
		if strings.HasPrefix(want, "invalid") {
			kind = "invalid"
		}
		counts[kind]++
	}
	t.Log(counts)
	for _, kind := range []string{"", "invalid", "TYPE_MISMATCH", "NAME_MISMATCH", "FIXED_SIZE_MISMATCH", "MISSING_ENUM_SYMBOLS", "MISSING_UNION_BRANCH", "READER_FIELD_MISSING_DEFAULT_VALUE"} {
		if counts[kind] < pairs/400 {
			t.Errorf("only %d pairs of kind %q: the generator is not varied enough", counts[kind], kind)
		}
	}
}

func ours(readerText, writerText string) string {
	reader, err := schema.Parse(schema.Avro, readerText)
	if err != nil {
		return "invalid\t"
	}
	writer, err := schema.Parse(schema.Avro, writerText)
	if err != nil {
		return "invalid\t"
	}
	var reasons []string
	for _, p := range compat.Check(compat.Backward, reader, []schema.Schema{writer}) {
		if p.Kind == "" {
			return reader.String() + "\texception"
		}
		reasons = append(reasons, p.Kind+" "+p.Path+" "+p.Detail)
	}
	return reader.String() + "\t" + strings.Join(reasons, "; ")
}
