package config

import (
	"slices"
	"strings"
	"testing"
)

// Version 0.1.0 stored data under an incorrectly decoded name if the file was in Latin-1. A
// later release finds that data instead of starting with an empty directory.
func TestMisreadDirectories(t *testing.T) {
	for name, c := range map[string]struct {
		holds, want []string
		warned      string
	}{
		"the old name alone": {[]string{"/data/gr\ufffde", "/b"}, []string{"/data/gr\ufffde", "/b"}, "rename the directory"},
		"both":               {[]string{"/data/gr\ufffde", "/data/größe"}, []string{"/data/größe", "/b"}, "is ignored"},
		"the right name":     {[]string{"/data/größe"}, []string{"/data/größe", "/b"}, ""},
		"neither":            {nil, []string{"/data/größe", "/b"}, ""},
	} {
		b, _, err := Load([]Property{{Name: "log.dirs", Value: "/data/größe,/b"}})
		if err != nil {
			t.Fatal(err)
		}
		warnings := b.UseMisread(func(dir string) bool { return slices.Contains(c.holds, dir) })
		if !slices.Equal(b.LogDirs, c.want) || b.MetadataDir != c.want[0] {
			t.Errorf("%s: got log directories %q and metadata directory %q", name, b.LogDirs, b.MetadataDir)
		}
		if c.warned == "" && len(warnings) > 0 || c.warned != "" && (len(warnings) != 1 || !strings.Contains(warnings[0], c.warned)) {
			t.Errorf("%s: warnings %q", name, warnings)
		}
	}
}
