package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// lifeSource declares unlisted types that the API exposes.
const lifeSource = `package life
type Life struct{}
type Cause struct{ Value string; Code int }
func (*Cause) Retriable() bool { return false }
func Unexposed() {}
`

const releasedChangelog = "# Changelog\n\n## 0.5.0\n\n- The first release.\n"

// release is a small source tree with one item of each kind that the checks compare.
var release = map[string]string{
	"go.mod":       "module example.com/m\n\ngo 1.26\n",
	"CHANGELOG.md": releasedChangelog,
	packagesPage:   "| Package | Use |\n|---|---|\n| `lib`, `disk/exposed` | Unlike `lib/unlisted` |\n",
	"lib/lib.go": `package lib
type Store interface{ Get() }
type Stream[K, V any] struct{}
func (*Stream[K, V]) Send() {}
type Windowed[K any] struct{}
func Count[K any]() *Stream[Windowed[K], int] { return nil }
const Newest = 1
func Open(name string) {}
`,
	"lib/unlisted/unlisted.go": "package unlisted\nfunc Hidden() {}\ntype Store interface{ Get() }\n",
	"disk/exposed/exposed.go": `package exposed
import life "example.com/m/life"
import lib "example.com/m/lib"
type Config struct{ Lives map[string][]*life.Life; Store lib.Store }
type Reason = life.Cause
func New() *life.Life { return nil }
`,
	"life/life.go":                    lifeSource,
	"internal/base/life/life.go":      lifeSource,
	"internal/less/life/life.go":      strings.Replace(lifeSource, "Code int", "", 1),
	"docs/reference/log-events.md":    "## Groups\n\n### group-stable\n\nA rebalance has ended.\n",
	"docs/reference/alerts.md":        "## Alerts\n\n### MoldauDown\n",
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

// edited returns the files of the release after one replacement in each.
func edited(t *testing.T, old, replacement string) map[string]string {
	t.Helper()
	files := maps.Clone(release)
	for name, text := range files {
		files[name] = strings.Replace(text, old, replacement, 1)
	}
	if maps.Equal(files, release) {
		t.Fatalf("no file contains %q", old)
	}
	return files
}

// rejected returns the distinct names of the changes that one check rejects.
func rejected(t *testing.T, checkName, released string, files map[string]string) []string {
	t.Helper()
	selected := slices.DeleteFunc(checks(), func(c check) bool { return c.name != checkName })
	changes, err := compare(released, writeTree(t, files), selected)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range changes {
		names = append(names, c.name)
	}
	return slices.Compact(names)
}

func TestBreakIsRejectedUntilTheChangelogNamesIt(t *testing.T) {
	released := writeTree(t, release)
	for _, c := range []struct{ check, old, new, name string }{
		{"api", "func Open", "func open", "lib.Open"},
		{"api", "Get()", "Get(); Put()", "lib.Store.Put"},
		{"api", "Newest = 1", "Newest = 2", "lib.Newest"},
		{"api", "Send", "Forward", "lib.Stream.Send"},
		{"api", "New() *life.Life", "New() *life.Cause", "exposed.New"},
		{"api", "m/life", "m/internal/less/life", "exposed.Reason.Code"},
		{"api", "Retriable", "Temporary", "exposed.Reason.Retriable"},
		{"api", `m/lib"`, `m/lib/unlisted"`, "exposed.Config.Store"},
		{"api", ", `disk/exposed`", "", "disk/exposed"},
		{"commands", "topic, topics", "topic", "topics"},
		{"commands", "--force", "--yes", "--force"},
		{"commands", "-p, ", "    ", "--partitions"},
		{"commands", "(default 1)", "(default 3)", "--partitions"},
		{"reference", "log.dirs` | data |", "log.dir` | data |", "log.dirs"},
		{"reference", "gauge", "counter", "kafka_size"},
		{"reference", "partition, topic", "topic", "kafka_size"},
		{"reference", "group-stable", "group-ready", "group-stable"},
		{"reference", "MoldauDown", "MoldauOffline", "MoldauDown"},
	} {
		t.Run(c.check+" "+c.new, func(t *testing.T) {
			files := edited(t, c.old, c.new)
			if got := rejected(t, c.check, released, files); !slices.Equal(got, []string{c.name}) {
				t.Errorf("rejected %q, want only %s", got, c.name)
			}
			files["CHANGELOG.md"] = "## 0.6.0\n\n### Before you upgrade\n\n- `" + c.name + "`\n\n" + releasedChangelog
			if got := rejected(t, c.check, released, files); len(got) > 0 {
				t.Errorf("rejected %q, although the changelog names %s", got, c.name)
			}
		})
	}
}

func TestRemovedCommandIsRejected(t *testing.T) {
	got := rejected(t, "commands", writeTree(t, release), edited(t, "  topic       ", "  subject     "))
	if !slices.Contains(got, "moldau topic") {
		t.Errorf("rejected %q, want moldau topic among them", got)
	}
}

func TestCompatibleChangeIsAccepted(t *testing.T) {
	released := writeTree(t, release)
	for _, c := range []struct{ check, old, new string }{
		{"api", "func Open", "func Close() {}\nfunc Open"},
		{"api", "Hidden", "Other"},
		{"api", "Unexposed", "Other"},
		{"api", "m/life", "m/internal/base/life"},
		{"commands", "partition count", "number of partitions"},
		{"reference", "has ended", "is complete"},
	} {
		if got := rejected(t, c.check, released, edited(t, c.old, c.new)); len(got) > 0 {
			t.Errorf("%q instead of %q: rejected %q", c.new, c.old, got)
		}
	}
}

func TestOnlyTheWholeNameInTheNextVersionCounts(t *testing.T) {
	released := writeTree(t, release)
	files := edited(t, "log.dirs", "log.dir")
	for _, changelog := range []string{
		releasedChangelog + "- `log.dirs` is removed.\n",
		"## 0.6.0\n\n- Nothing.\n\n## 0.5.0\n\n- `log.dirs` is removed.\n",
		"## 0.6.0\n\n- `metadata.log.dirs` is removed.\n\n" + releasedChangelog,
	} {
		files["CHANGELOG.md"] = changelog
		if got := rejected(t, "reference", released, files); !slices.Equal(got, []string{"log.dirs"}) {
			t.Errorf("rejected %q with the changelog\n%s", got, changelog)
		}
	}
}
