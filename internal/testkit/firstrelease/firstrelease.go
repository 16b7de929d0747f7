// Package firstrelease holds a data directory that version 0.1.0 (commit 1b15d4d) wrote. Tests
// use it to check that later releases open such directories without loss. Never regenerate it with
// a later release.
//
// A single node with id 1 was started with offsets.topic.num.partitions=5 and shut down cleanly. It
// contains:
//
//   - topic words: 2 partitions, retention.ms=-1, max.message.bytes=500000; one, two, three and
//     four in partition 0
//   - topic letters: 1 partition, retention.ms=-1, cleanup.policy=compact; a and b
//   - log.message.timestamp.type=LogAppendTime as a dynamic default for all brokers
//   - group my-group at offset 3 of words-0, and group group at offset 2 of letters-0
//
// Each record comes from a different idempotent producer. The groups are empty, so their offsets
// expire unless a test sets offsets.retention.minutes=2147483647. moldau.reserve, which is 1 MiB of
// zeros, is omitted.
package firstrelease

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"path"
)

//go:embed directory.tar.gz
var directory []byte

// File is a file in the data directory.
type File struct {
	Name    string // relative path, with slashes
	Content []byte
}

// Files returns all files in the data directory. No directory is empty.
func Files() (files []File, err error) {
	zipped, err := gzip.NewReader(bytes.NewReader(directory))
	if err != nil {
		return nil, fmt.Errorf("the directory of version 0.1.0: %w", err)
	}
	for all := tar.NewReader(zipped); ; {
		h, err := all.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, fmt.Errorf("the directory of version 0.1.0: %w", err)
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		content, err := io.ReadAll(all)
		if err != nil {
			return nil, fmt.Errorf("the directory of version 0.1.0: %s: %w", h.Name, err)
		}
		files = append(files, File{path.Clean(h.Name), content})
	}
}
