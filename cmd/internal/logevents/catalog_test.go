package logevents

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// root is the repository's top directory.
const root = "../../.."

var levelNames = regexp.MustCompile(`\b(DEBUG|INFO|WARN|ERROR)\b`)

// facts returns the entry's levels and attributes in the form of eventType.facts.
func (e Event) facts() (facts []string) {
	for _, level := range levelNames.FindAllString(e.Level, -1) {
		facts = append(facts, "level "+level)
	}
	for _, a := range e.Attrs {
		facts = append(facts, "attribute "+a.Key)
	}
	return facts
}

// compare returns the differences between a catalog and the source code in fsys.
func compare(t *testing.T, catalog []Section, fsys fs.FS) (problems []string) {
	t.Helper()
	types, err := scan(fsys)
	if err != nil {
		t.Fatal(err)
	}
	report := func(format string, args ...any) { problems = append(problems, fmt.Sprintf(format, args...)) }
	documented := map[string][]string{}
	for _, s := range catalog {
		for _, e := range s.Events {
			if _, duplicate := documented[e.Name]; duplicate {
				report("%s is in the catalog twice", e.Name)
			}
			if e.Meaning == "" || e.Action == "" {
				report("%s needs a meaning and an action", e.Name)
			}
			documented[e.Name] = e.facts()
		}
	}
	// One type can have several names, and several types can share a name.
	emitted := map[string][]string{}
	for _, typ := range types {
		var known []string
		complete := true
		for _, name := range typ.names {
			emitted[name] = append(emitted[name], typ.facts...)
			facts, ok := documented[name]
			if !ok {
				report("%s (%s) is missing from the catalog", name, typ.id)
				complete = false
			}
			known = append(known, facts...)
		}
		for _, fact := range typ.facts {
			if complete && !slices.Contains(known, fact) {
				report("%s (%s): %s is missing from the catalog", strings.Join(typ.names, ", "), typ.id, fact)
			}
		}
	}
	for name, facts := range documented {
		actual, ok := emitted[name]
		if !ok {
			report("%s is in the catalog but is never emitted", name)
			continue
		}
		for _, fact := range facts {
			if !slices.Contains(actual, fact) {
				report("%s: %s is in the catalog but is never emitted", name, fact)
			}
		}
	}
	slices.Sort(problems)
	return problems
}

// The catalog has exactly the events, levels and attributes that the source code emits.
func TestCatalogMatchesSource(t *testing.T) {
	for _, problem := range compare(t, Catalog(), os.DirFS(root)) {
		t.Error(problem)
	}
}

func TestCompareFindsDifferences(t *testing.T) {
	const events = `package a
import "log/slog"
type base struct{}
func (base) Level() slog.Level { return slog.LevelWarn }
func (b base) Attrs() []slog.Attr { return b.common() }
func (base) common() []slog.Attr { return []slog.Attr{slog.Int("id", 1)} }
type Good struct{ base }
func (Good) Kind() string { return "good" }
type Changed struct{ base }
func (Changed) Kind() string { return "changed" }
type Unlisted struct{ base }
func (*Unlisted) Kind() string { return "unlisted" }
type Unused struct{ base }
func (Unused) Kind() string { return "unused" }
var _ any = Unused{}
type NotAnEvent struct{}
func (NotAnEvent) Kind() string { return "other" }
func run() { emit(Good{}, Changed(Good{}), NotAnEvent{}) }
`
	fsys := fstest.MapFS{
		"a/a.go":      {Data: []byte(events)},
		"a/a_test.go": {Data: []byte("package a\nfunc test() { emit(Unused{}) }")},
		"b/b.go":      {Data: []byte("package b\nimport x \"" + module + "/a\"\nfunc run() { emit(&x.Unlisted{}) }")},
	}
	entry := func(name, level, key string) Event {
		return Event{Name: name, Level: level, Meaning: "m", Attrs: []Attr{{Key: key}}, Action: "a"}
	}
	catalog := []Section{{Events: []Event{entry("good", "WARN", "id"), entry("changed", "INFO", "key"), entry("unused", "WARN", "id")}}}
	want := []string{
		"changed (a.Changed): attribute id is missing from the catalog",
		"changed (a.Changed): level WARN is missing from the catalog",
		"changed: attribute key is in the catalog but is never emitted",
		"changed: level INFO is in the catalog but is never emitted",
		"unlisted (a.Unlisted) is missing from the catalog",
		"unused is in the catalog but is never emitted",
	}
	if got := compare(t, catalog, fsys); !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
