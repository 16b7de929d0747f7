package kubernetes

import (
	"os"
	"regexp"
	"testing"
)

// yamlBlocks returns the YAML examples of a how-to page.
func yamlBlocks(t *testing.T, page string) (blocks []string) {
	text, err := os.ReadFile("../../docs/how-to/" + page)
	must(t, err)
	for _, match := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no YAML examples", page)
	}
	return blocks
}

// TestChartManual lets the API server validate the chart with each values file in the manual.
func TestChartManual(t *testing.T) {
	r := newChartRelease(t)
	chartInstallCRDs(t, r.Namespace)
	r.image = "example.com/moldau:1"
	for _, r.values = range yamlBlocks(t, "run-on-kubernetes.md") {
		manifests, err := r.render("moldau")
		must(t, err)
		r.Apply(manifests, "--dry-run=server", "--validate=strict")
	}
}
