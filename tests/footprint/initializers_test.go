package footprint

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// work is what package initializers allocate. A thousand allocations take about 0.25 ms.
type work struct{ bytes, allocations int }

func (w work) exceeds(limit work) bool {
	return w.bytes > limit.bytes || w.allocations > limit.allocations
}

func (w work) String() string {
	return fmt.Sprintf("%d bytes in %d allocations", w.bytes, w.allocations)
}

// Every command runs the initializers of all linked packages, so they delay every start. If a limit
// fails, create the values on first use with sync.OnceValue, or select a lighter library.
var (
	binaryLimit  = work{4_800_000, 42_000}
	packageLimit = work{128_000, 1_000}
	// heavyPackages lists the packages that may exceed packageLimit.
	heavyPackages = map[string]work{
		"github.com/santhosh-tekuri/jsonschema/v6":     {1_900_000, 23_000}, // compiles the metaschemas; package serde/schema exports its types
		"github.com/xdg-go/stringprep":                 {150_000, 2_400},    // the tables of SASLprep, for MongoDB's driver
		"github.com/google/pprof/profile":              {170_000, 1_300},    // regexps: 154 kB, 1,167 allocations
		"encoding/gob":                                 {310_000, 1_000},    // for Kerberos and Raft
		"github.com/dlclark/regexp2/v2/syntax":         {165_000, 1_000},    // Unicode tables
		"github.com/bufbuild/protocompile":             {230_000, 2_100},
		"google.golang.org/protobuf/reflect/protodesc": {200_000, 1_200},
		"github.com/moldau/moldau/broker/config":       {220_000, 1_000}, // the table of properties
	}
)

// TestInitializers limits the work that the binary does before main.
func TestInitializers(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), node.Binary(t), "version")
	cmd.Env = []string{"GODEBUG=inittrace=1"}
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, trace)
	}
	var total, beforeGCSetting work
	for line := range strings.Lines(string(trace)) {
		if !strings.HasPrefix(line, "init ") {
			continue
		}
		var name, at, took string
		var w work
		if _, err := fmt.Sscanf(line, "init %s %s ms, %s ms clock, %d bytes, %d allocs", &name, &at, &took, &w.bytes, &w.allocations); err != nil {
			t.Fatalf("cannot parse %q: %v", line, err)
		}
		if limit := cmp.Or(heavyPackages[name], packageLimit); w.exceeds(limit) {
			t.Errorf("the initializers of %s allocate %v, but the limit is %v", name, w, limit)
		}
		if strings.HasSuffix(name, "/cmd/internal/node/startgc") {
			beforeGCSetting = total
		}
		total = work{total.bytes + w.bytes, total.allocations + w.allocations}
	}
	if t.Logf("all initializers allocate %v", total); total.exceeds(binaryLimit) {
		t.Errorf("all initializers together exceed the limit of %v", binaryLimit)
	}
	// The runtime starts its first collection when the heap approaches 4 MiB.
	if beforeGCSetting.bytes == 0 || beforeGCSetting.bytes > 2<<20 {
		t.Errorf("package startgc must run before the first garbage collection, but %v precede it", beforeGCSetting)
	}
}
