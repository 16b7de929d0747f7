package quickstart

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFirstHour follows the README, the tutorial and the SQL guide in sequence, on one node.
func TestFirstHour(t *testing.T) {
	t.Parallel()
	root, pages := manualPages(t)
	readme, err := os.ReadFile(filepath.Join(root, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(t, root, "", pages["tutorial.md"]+pages["query-with-sql.md"])
	s.addresses = append(s.addresses, "bin/moldau", node.Binary(t))
	_, quickStart, _ := strings.Cut(string(readme), "\n## Quick start\n")
	quickStart, _, _ = strings.Cut(quickStart, "\n## ")
	if shellText(quickStart) == "" {
		t.Fatal("the README has no quick start")
	}
	for _, block := range codeBlock.FindAllString(quickStart, -1) {
		t.Run("README.md", func(t *testing.T) { s.run(t, block) })
	}
	for _, name := range []string{"tutorial.md", "query-with-sql.md"} {
		t.Run(name, func(t *testing.T) { s.runPage(t, pages[name]) })
	}
}
