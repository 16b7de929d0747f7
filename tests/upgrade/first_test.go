package upgrade

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/firstrelease"
)

// firstKind is the node of version 0.1.0, which had no services. Package firstrelease lists its contents.
var firstKind = kind{
	start: func(t *testing.T, at place) *system {
		return startNode(t, at.binary, at.dir, nil, "offsets.topic.num.partitions=5")
	},
	parts: []part{{since: v01, check: (*system).checkFirstRelease}},
}

func unpackFirstRelease(t *testing.T, dir string) {
	files, err := firstrelease.Files()
	must(t, err)
	for _, file := range files {
		path := filepath.Join(dir, "data", filepath.FromSlash(file.Name))
		must(t, os.MkdirAll(filepath.Dir(path), 0o750))
		must(t, os.WriteFile(path, file.Content, 0o600))
	}
}

func (s *system) checkFirstRelease() {
	s.expect("config describe topic words", "max.message.bytes 500000")
	s.expect("config describe broker", "log.message.timestamp.type LogAppendTime")
	s.run("five\n", "produce words -p 0")
	s.expectExactly("consume words -e", "one two three four five")
	s.expectExactly("consume words -e -g my-group", "four five")
	s.expectExactly("consume letters -e", "a b")
	s.expect("group describe group", "letters 0 2 2 0")
}
