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
	const (
		likeRestart = "it is the button of the case restart, and sets a state, whatever the previous one was"
		addsOnly    = "it has no input and changes no data, so no view of it can be outdated"
	)
	exempt := map[string]string{
		"PUT /connect/connectors/*/pause":  likeRestart,
		"PUT /connect/connectors/*/stop":   likeRestart,
		"POST /backups":                    addsOnly,
		"POST /backups/verify":             addsOnly,
		"DELETE /topics/*/moves":           "it has no dialog, and leaves each partition with its replicas",
		"POST /balancer/moldau/stop":       "it has no dialog, and TestBalance clicks it twice",
		"PUT /registry/config/*":           "it has no button, and TestResultsFollowTheirInputs has its conflict",
		"PUT /connect/connectors/*/config": "no page sends it",
	}
	normalize := func(text string) string {
		text = strings.NewReplacer(" connect/", " /connect/", " registry/", " /registry/").Replace(text)
		return regexp.MustCompile(`\{\w+\}`).ReplaceAllString(text, "*")
	}
	tested := normalize(strings.Join(matches(t, "*_test.go", `routes: +\[\]string\{((?:\s*"[^"]+",?)+)`), ""))
	routes := matches(t, "../../console/api/*.go", `[({]"((?:POST|PUT|PATCH|DELETE) [^"]+)", "`)
	for _, path := range matches(t, "../../console/internal/web/static/*.js", `'POST', '(/balancer/[^']+)'`) {
		routes = append(routes, "POST "+path)
	}
	for _, route := range routes {
		route = normalize(route)
		if exempt[route] == "" && !strings.Contains(tested, `"`+route+`"`) {
			t.Errorf("no writeCase has the route %s", route)
		}
	}
}
