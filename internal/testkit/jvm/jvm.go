package jvm

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

//go:embed Oracle.java
var oracle []byte

// Rejected is the result of an operation that throws an exception.
const Rejected = "<rejected>"

// Call is the name of an operation, followed by its arguments.
type Call []string

// Compare reports the calls for which ours and Java return different results.
func Compare(t testing.TB, calls []Call, ours func(Call) string) {
	t.Helper()
	Check(t, calls, func(c Call, want string) (string, bool) {
		got := ours(c)
		return got, got == want
	})
}

// Check is like Compare, but the caller decides whether its result agrees with Java's.
func Check(t testing.TB, calls []Call, ours func(c Call, want string) (got string, ok bool)) {
	t.Helper()
	const reportedMax = 40
	var differences []string
	for i, want := range run(t, calls) {
		if got, ok := ours(calls[i], want); !ok {
			differences = append(differences, fmt.Sprintf("%q: got %q, Java %q", calls[i], got, want))
		}
	}
	if n := len(differences); n > 0 {
		slices.SortFunc(differences, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
		differences = slices.Compact(differences)
		shortest := differences[:min(len(differences), reportedMax)]
		t.Errorf("%d of %d results differ:\n%s", n, len(calls), strings.Join(shortest, "\n"))
	}
}

// Result returns the text of a value, or Rejected if err is not nil.
func Result(value any, err error) string {
	if err != nil {
		return Rejected
	}
	return fmt.Sprint(value)
}

func run(t testing.TB, calls []Call) []string {
	t.Helper()
	source := filepath.Join(t.TempDir(), "Oracle.java")
	if err := os.WriteFile(source, oracle, 0o644); err != nil {
		t.Fatal(err)
	}
	var input, stderr bytes.Buffer
	for _, call := range calls {
		fmt.Fprintln(&input, url.QueryEscape(strings.Join(call, "\x00")))
	}
	cmd := exec.CommandContext(t.Context(), Program(t), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", source)
	cmd.Stdin, cmd.Stderr = &input, &stderr
	out, err := cmd.Output()
	results := strings.Split(string(out), "\x00")
	if err != nil || len(results) != len(calls)+1 {
		t.Fatalf("Java returned %d of %d results: %v\n%s", len(results)-1, len(calls), err, &stderr)
	}
	return results[:len(calls)]
}

// Random generates input.
type Random struct{ *rand.Rand }

// NewRandom returns a generator with the seed in the environment variable JVM_SEED, or with seed 1.
func NewRandom(t testing.TB) Random {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("JVM_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return Random{rand.New(rand.NewPCG(seed, 0))}
}

// Pick returns one of the choices.
func (r Random) Pick(choices ...string) string { return choices[r.IntN(len(choices))] }

// Word returns one of the space-separated choices.
func (r Random) Word(choices string) string { return r.Pick(strings.Split(choices, " ")...) }

// Text returns up to n characters of an alphabet.
func (r Random) Text(alphabet string, n int) string {
	letters, text := []rune(alphabet), make([]rune, r.IntN(n+1))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}
