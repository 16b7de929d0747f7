package main

import (
	"testing"

	"github.com/moldau/moldau/internal/manual"
)

func TestHelp(t *testing.T) {
	u := contextUser{t, t.TempDir()}
	for line, want := range map[string]string{
		"help":                              "Topics and records:",
		"help topic alter":                  "--dry-run",
		"help manual":                       "Tutorial (moldau help tutorial)",
		"help manage-topics add-partitions": "## Add partitions",
		"help reference/sql":                "# SQL",
		"help purge":                        "moldau help configure-retention-and-compaction purge-a-topic\n",
		"help -s topic purge":               "purge-a-topic\n",
		"help zzzz":                         "has nothing about",
		"__complete help manage-to":         "manage-topics\n:4",
		"__complete help manage-topics add": "add-partitions\n:4",
		"__complete help topic al":          "alter\n:4",
	} {
		u.expect(nil, line, want)
	}
}

// A command takes precedence, so it would hide a page with its name.
func TestTopicsAreNotCommands(t *testing.T) {
	root := fullTree()
	for _, page := range manual.Pages() {
		if c, _, _ := root.Find([]string{page.Topic}); c.HasParent() {
			t.Errorf("the command %s hides %s", c.Name(), page.File)
		}
	}
}
