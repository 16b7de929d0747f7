package fault

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

//go:generate go test -run TestDocsAreCurrent . -write-docs

var writeDocs = flag.Bool("write-docs", false, "regenerate the table of faults in sim/CATALOGUE.md")

// tableHead is the header of the table of faults.
const tableHead = "| Fault | Probability / mean interval | Mark | Effect and guarantees |\n|---|---|---|---|\n"

func table() string {
	var b strings.Builder
	for _, f := range All() {
		about := f.About
		if f.Beyond {
			about += " Only in scenarios that allow it."
		}
		fmt.Fprintf(&b, "| `%s` | %d%% / %.0fs | `%s` | %s |\n", f.Name, f.Weight, f.Every.Seconds(), strings.Join(f.Marks, "`, `"), about)
	}
	return b.String()
}

func TestDocsAreCurrent(t *testing.T) {
	const path = "../../CATALOGUE.md"
	docs, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, there := strings.Cut(string(docs), tableHead)
	old, after, ends := strings.Cut(rest, "\n\n")
	if !there || !ends {
		t.Fatalf("%s has no table of faults", path)
	}
	want := strings.TrimSuffix(table(), "\n")
	if *writeDocs {
		if err := os.WriteFile(path, []byte(before+tableHead+want+"\n\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if old != want {
		t.Error("the table of faults in sim/CATALOGUE.md is out of date: run go generate ./sim/internal/fault")
	}
}
