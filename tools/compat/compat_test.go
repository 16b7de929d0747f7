package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// lifeSource declares internal types that the API exposes, one of them through the other.
const lifeSource = `package life
type Life struct{}
type Cause[T any] struct{ Value T; Code int }
func (*Life) End(func(Cause[string])) {}
`

// release is a small source tree with one item of each kind that the checks compare.
var release = map[string]string{
	"go.mod": "module example.com/m\n\ngo 1.26\n",
	"lib/lib.go": `package lib
type Store interface{ Get() }
type Info struct{ ID int ` + "`json:\"id,omitempty\"`" + ` }
const Newest = 1
func Open(name string) {}
var names = []string{"GET /subjects/{subject}", "group.id", "moldau_lag", "MOLDAU_USER"}
var keys = []struct{ Name, Doc string }{{Name: "topic", Doc: "lib"}, {Name: "batch.size", Doc: "lib"}}
`,
	"other/other.go": "package other\nconst shared = \"batch.size\"\n",
	"moved/moved.go": "package moved\ntype Range struct{ Min, Max int }\nfunc (*Range) Len() int { return 0 }\nfunc All() []Range { return nil }\n",
	"internal/x/x.go": `package x
func Hidden() {}
type Same struct{ Min, Max int }
func (*Same) Len() int { return 0 }
type Less struct{ Min int }
`,
	"exposed/exposed.go": `package exposed
import life "example.com/m/internal/life"
type Config struct{ Lives map[string][]*life.Life }
func New() *life.Life { return nil }
`,
	"internal/life/life.go":           lifeSource,
	"internal/base/life/life.go":      lifeSource,
	"internal/less/life/life.go":      strings.Replace(lifeSource, "Code int", "", 1),
	"docs/reference/configuration.md": "| Name | Default |\n|---|---|\n| `log.dirs` | data |\n",
	"docs/reference/metrics.md":       "| Metric | Type | Labels |\n|---|---|---|\n| kafka_size | gauge | partition, topic |\n",
	"cmd/moldau/main.go": `package main
import "os"
func main() {
	help := "Usage:\n  moldau [command]\n\nTopics:\n  topic       Manage topics\n"
	if os.Args[1] != "--help" {
		help = "Usage:\n  moldau topic\n\nAliases:\n  topic, topics\n\nFlags:\n" +
			"  -p, --partitions int   partition count (default 1)\n      --force            skip checks\n"
	}
	os.Stdout.WriteString(help)
}
`,
}

func writeTree(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

// TestChecksFindIncompatibleChanges makes one change at a time. An empty want means that the change
// is compatible.
func TestChecksFindIncompatibleChanges(t *testing.T) {
	released := writeTree(t, release)
	const declared = "type Range struct{ Min, Max int }\nfunc (*Range) Len() int { return 0 }"
	const aliased = "import \"example.com/m/internal/x\"\ntype Range = x."
	for _, c := range []struct{ check, old, new, want string }{
		{"api", "func Open", "func open", "Open: removed"},
		{"api", "Get()", "Get(); Put()", "Store.Put: added"},
		{"api", "Newest = 1", "Newest = 2", "Newest: value changed"},
		{"api", "func Open", "func Close() {}\nfunc Open", ""},
		{"api", "Hidden", "Other", ""},
		{"api", declared, aliased + "Same", ""},
		{"api", declared, aliased + "Less", "moved.Range.Max: removed"},
		{"api", declared, aliased + "Less", "moved.(*Range).Len: removed"},
		{"api", "m/internal/life", "m/internal/base/life", ""},
		{"api", "m/internal/life", "m/internal/less/life", "life.Cause.Code: removed"},
		{"api", "*Life) End", "*Life) Stop", "life.(*Life).End: removed"},
		{"api", "New() *life.Life", "New() *life.Cause[int]", "exposed.New: changed"},
		{"additions", "func Open", "func Close() {}\nfunc Open", "new name lib.Close"},
		{"additions", "Info struct{", "Info struct{ Age int;", "new name lib.Info.Age"},
		{"additions", "Hidden", "Other", ""},
		{"commands", "  topic       ", "  subject     ", "command moldau topic: removed"},
		{"commands", "topic, topics", "topic", "alias topics"},
		{"commands", "--force", "--yes", "--force without a value"},
		{"commands", "-p, ", "    ", "--partitions as -p"},
		{"commands", "(default 1)", "(default 3)", "--partitions default 1"},
		{"commands", "partition count", "number of partitions", ""},
		{"reference", "log.dirs", "log.dir", "property log.dirs"},
		{"reference", "gauge", "counter", "kafka_size of type gauge"},
		{"reference", "partition, topic", "topic", "kafka_size with label partition"},
		{"names", "GET /subjects", "POST /subjects", "route GET /subjects/{subject}"},
		{"names", "group.id", "group.name", "group.id"},
		{"names", `Name: "topic"`, `Name: "topics"`, `property "topic" of lib`},
		{"names", `Name: "batch.size"`, `Name: "batch.bytes"`, `property "batch.size" of lib`},
		{"names", "moldau_lag", "moldau_lag_total", "metric moldau_lag"},
		{"names", "MOLDAU_USER", "MOLDAU_NAME", "MOLDAU_USER"},
		{"names", "id,omitempty", "key,omitempty", "JSON field id"},
		{"names", "id,omitempty", "id", ""},
	} {
		t.Run(c.check+" "+c.new, func(t *testing.T) {
			files := maps.Clone(release)
			for name, text := range files {
				files[name] = strings.Replace(text, c.old, c.new, 1)
			}
			if maps.Equal(files, release) {
				t.Fatalf("no file contains %q", c.old)
			}
			i := slices.IndexFunc(checks(), func(k check) bool { return k.name == c.check })
			changes, err := checks()[i].run(released, writeTree(t, files))
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(changes, "\n"); !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
				t.Errorf("got changes %q, want %q", changes, c.want)
			}
		})
	}
}

func TestExceptionsMatchWholeLines(t *testing.T) {
	got := withoutExceptions([]string{"api A: removed", "api B: removed"}, "# api B: removed\napi A: removed\n")
	if !slices.Equal(got, []string{"api B: removed"}) {
		t.Errorf("got %q", got)
	}
}

func TestNamesOfBoundsAreNotProperties(t *testing.T) {
	items := set{}
	addNames([]byte(`f(bound.Of("fetch.first", 1), bound.Of[int32]("fetch.second", 1), "fetch.max.bytes")`), items)
	if want := (set{"property or file fetch.max.bytes": true}); !maps.Equal(items, want) {
		t.Errorf("got %v, want %v", items, want)
	}
}
