package mutant

import (
	"fmt"
	"go/importer"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func find(t *testing.T, source string) []Mutant {
	t.Helper()
	mutants, err := findInPackage(token.NewFileSet(), importer.Default(), "p", map[string][]byte{"broker/p/p.go": []byte(source)})
	must(t, err)
	return mutants
}

func ids(mutants []Mutant) (ids []string) {
	for _, m := range mutants {
		ids = append(ids, m.ID)
	}
	return ids
}

func writeFiles(t *testing.T, root string, files map[string][]byte) {
	t.Helper()
	for name, text := range files {
		name = filepath.Join(root, name)
		must(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must(t, os.WriteFile(name, text, 0o644))
	}
}

// subject creates a module with a small program, and returns its directory and its mutants.
func subject(t *testing.T) (root string, mutants []Mutant) {
	t.Helper()
	t.Setenv("GOWORK", "off")
	source, err := os.ReadFile("testdata/subject.go.txt")
	must(t, err)
	root = t.TempDir()
	writeFiles(t, root, map[string][]byte{"go.mod": []byte("module github.com/moldau/moldau\n\ngo 1.26.0\n"), "broker/p/p.go": source})
	mutants, err = Load(t.Context(), root, []string{"broker"})
	must(t, err)
	return root, slices.DeleteFunc(mutants, func(m Mutant) bool { return strings.HasPrefix(m.ID, "p/main/") })
}

// TestOperators builds all mutants of a program into one binary. Without a selection, the binary
// must behave like the original. Each mutant must change the output.
func TestOperators(t *testing.T) {
	root, mutants := subject(t)
	operators := map[Operator]int{}
	for _, m := range mutants {
		operators[m.Operator]++
	}
	// String, the metric, the assertion, the mask and the concatenation have no mutants.
	if want := (map[Operator]int{Negate: 1, Guard: 1, Boundary: 4, Logic: 3, Arithmetic: 2, Assignment: 1, Call: 1}); !maps.Equal(operators, want) {
		t.Fatalf("mutants by operator: %v, want %v", operators, want)
	}
	files, err := Rewrite(root, mutants)
	must(t, err)
	writeFiles(t, root, files)
	_, err = goCommand(t.Context(), root, "build", "-trimpath", "-buildvcs=false", "-o", "subject", "./broker/p")
	must(t, err)
	run := func(active ...int) (Infections, string) {
		cmd := exec.Command(filepath.Join(root, "subject"))
		cmd.Env = []string{"SIM_OPTIONS=" + Selection(len(mutants), active) + " other=1"}
		out, _ := cmd.CombinedOutput() // a mutant may panic
		return SplitOutput(string(out))
	}
	infected, original := run()
	if want := "!m3m3k3l3+m3+n3m3m3other=1"; original != want {
		t.Fatalf("without mutants: %q, want %q", original, want)
	}
	for n, m := range mutants {
		if _, out := run(n); out == original || infected[n] == 0 {
			t.Errorf("%s: infection level %d, output %q", m, infected[n], out)
		}
	}
}

// TestPackageTests checks that a test catches exactly the mutants that make it fail alone, and that a
// test that always fails catches none.
func TestPackageTests(t *testing.T) {
	root, mutants := subject(t)
	writeFiles(t, root, map[string][]byte{"broker/p/p_test.go": []byte(`package main
import "testing"
func TestBroken(t *testing.T) { filled(); t.Fail() }
func TestClamp(t *testing.T) { if filled(); clamp(2) != 1 { t.Fail() } }`)})
	files, err := Rewrite(root, mutants)
	must(t, err)
	j := openJournal(t, filepath.Join(root, "journal"), mutants)
	var log strings.Builder
	tests := Tests{Journal: j, Root: root, Files: files, Work: t.TempDir(), Workers: 1, Log: &log}
	must(t, tests.Do(t.Context()))
	var caught []string
	for n, m := range mutants {
		if j.states[n].test != "" {
			caught = append(caught, m.Change)
		}
	}
	if want := []string{"negate o > 2 || o <= -2", "o ⟨> → >=⟩ 2", "o ⟨- → +⟩ 1"}; !slices.Equal(caught, want) {
		t.Errorf("caught %q, want %q\n%s", caught, want, &log)
	}
	if !strings.Contains(log.String(), "excluded: broker/p TestBroken") {
		t.Errorf("the failing test is not reported:\n%s", &log)
	}
}

func TestIDsSurviveUnrelatedEdits(t *testing.T) {
	before := ids(find(t, "package p\nfunc f(a, b int) (n int) { if a < b { n++ }; n++; return n }"))
	after := ids(find(t, `package p
		func g(a, b int) bool { return a < b }
		func f(a, b int) (n int) {
			n = 7
			if a < // a comment
				b {
				n++
			}
			n++
			return n
		}`))
	if distinct := slices.Compact(slices.Sorted(slices.Values(before))); len(distinct) != 4 {
		t.Fatalf("IDs %q: want four different ones", before)
	}
	for _, id := range before {
		if !slices.Contains(after, id) {
			t.Errorf("%s is not among %q", id, after)
		}
	}
}

func TestSampleSurvivesGrowth(t *testing.T) {
	var all []Mutant
	for i := range 1100 {
		all = append(all, Mutant{ID: fmt.Sprint(i)})
	}
	before := ids(Sample(all[100:], 1, 50))
	for _, id := range ids(Sample(all, 1, 50)) {
		if len(id) > 2 && !slices.Contains(before, id) {
			t.Errorf("mutant %s entered the sample, although it is not new", id)
		}
	}
	if slices.Equal(before, ids(Sample(all[100:], 2, 50))) {
		t.Error("two seeds chose the same sample")
	}
	if found, missing := Select(all, []string{"7", "gone", "7"}); !slices.Equal(ids(found), []string{"7"}) || !slices.Equal(missing, []string{"gone"}) {
		t.Errorf("found %q, missing %q", ids(found), missing)
	}
}
