package console

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// matches returns the first group of each match in some files.
func matches(t *testing.T, glob, pattern string) (found []string) {
	files, _ := filepath.Glob(glob) // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
			found = append(found, string(match[1]))
		}
	}
	if len(found) == 0 {
		t.Fatalf("nothing in %s matches %s", glob, pattern)
	}
	return found
}

// TestEveryWriteHasCase requires a writeCase for each route that writes.
func TestEveryWriteHasCase(t *testing.T) {
	const harmless = "it has no dialog, and repeating it changes no data"
	exempt := map[string]string{
		"POST /elections":                    harmless,
		"DELETE /topics/*/moves":             harmless,
		"POST /backups":                      harmless,
		"POST /backups/verify":               harmless,
		"PUT /connect/connectors/*/pause":    harmless,
		"PUT /connect/connectors/*/stop":     harmless,
		"POST /connect/connectors/*/restart": harmless,
		"PUT /registry/config/*":             harmless,
		"PUT /connect/connectors/*/config":   "no page sends it",
		"POST /topics/*/validation/settings": "it has the dialog and the handler of /topics/*/settings",
	}
	normalize := func(text string) string {
		text = strings.NewReplacer(" connect/", " /connect/", " registry/", " /registry/").Replace(text)
		return regexp.MustCompile(`\{\w+\}`).ReplaceAllString(text, "*")
	}
	tested := normalize(strings.Join(matches(t, "*_test.go", `routes: +\[\]string\{((?:\s*"[^"]+",?)+)`), ""))
	for _, route := range matches(t, "../../console/api/*.go", `[({]"((?:POST|PUT|PATCH|DELETE) [^"]+)", "`) {
		route = normalize(route)
		if exempt[route] == "" && !strings.Contains(tested, `"`+route+`"`) {
			t.Errorf("no writeCase has the route %s", route)
		}
	}
}
