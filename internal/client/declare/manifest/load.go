// Package manifest reads and writes resources as YAML.
//
// The reader is strict: it reports unknown fields, duplicate keys and values of the wrong type with
// their file and line. It takes a scalar as it is written, so no, 010 and 1e3 stay text (ADR 0059).
package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/codec/textfile"
)

// fileBytesMax limits the size of one file.
const fileBytesMax = 64 << 20

// Set is the contents of some files.
type Set struct {
	Resources []resource.Resource
	// Warnings lists the documents that were skipped, because they describe other things.
	Warnings resource.Problems
}

// loader reads files into a Set.
type loader struct {
	Set
	problems resource.Problems
	seen     map[string]int // the number of resources in each file and directory, by real path
}

// Load reads and validates the resources in files and directories. The path "-" stands for stdin. In a
// directory, it reads all visible .yaml and .yml files, and the .json files with resources,
// recursively. Each path must contain a resource. The error is of type resource.Problems.
func Load(paths []string, stdin io.Reader) (*Set, error) {
	l := loader{seen: map[string]int{}}
	for _, path := range paths {
		before, found := len(l.problems), 0
		if path == "-" {
			path = "standard input"
			found = l.read(path, ".", stdin)
		} else {
			found = l.visit(path)
		}
		if found == 0 && len(l.problems) == before {
			l.fail(path, errors.New("contains no resources that apply supports"))
		}
	}
	var invalid resource.Problems
	errors.As(resource.Validate(l.Resources), &invalid)
	return &l.Set, append(l.problems, invalid...).Err()
}

func (l *loader) fail(path string, err error) {
	l.problems = append(l.problems, resource.Problem{File: path, Message: withoutPath(err).Error()})
}

func withoutPath(err error) error {
	if wrapped := (*fs.PathError)(nil); errors.As(err, &wrapped) {
		return wrapped.Err
	}
	return err
}

// visit reads a file or a directory once, and returns the number of resources in it. It follows
// symbolic links, because a skipped file would make its resources subject to pruning.
func (l *loader) visit(path string) (found int) {
	file, err := os.Open(path)
	if err != nil {
		l.fail(path, err)
		return 0
	}
	defer file.Close()
	real, _ := filepath.Abs(path) // a pipe has no real path, and is identified by its name
	if resolved, err := filepath.EvalSymlinks(real); err == nil {
		real = resolved
	}
	if n, ok := l.seen[real]; ok {
		return n
	}
	l.seen[real] = 0
	defer func() { l.seen[real] = found }()
	if info, err := file.Stat(); err != nil || !info.IsDir() {
		return l.read(path, filepath.Dir(path), file)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		l.fail(path, err)
	}
	for _, entry := range entries {
		child, extension := filepath.Join(path, entry.Name()), strings.ToLower(filepath.Ext(entry.Name()))
		if strings.HasPrefix(entry.Name(), ".") {
			continue
		}
		if info, err := os.Stat(child); err != nil || info.IsDir() || extension == ".yaml" || extension == ".yml" || extension == ".json" && isResourceFile(child) {
			found += l.visit(child)
		}
	}
	return found
}

// isResourceFile distinguishes resources from other JSON files, such as schemas. In case of doubt it
// returns true, so that reading the file reports the problem.
func isResourceFile(path string) bool {
	text, err := ReadText(path)
	if err != nil {
		return true
	}
	var fields map[string]json.RawMessage
	return strings.Contains(text, `"apiVersion"`) && (json.Unmarshal([]byte(text), &fields) != nil || fields["apiVersion"] != nil)
}

// read parses one file and returns the number of its resources. Relative paths in the file start at dir.
func (l *loader) read(name, dir string, from io.Reader) int {
	text, err := readText(from, textfile.DecodeLenient) // the parser reports the line that is not UTF-8
	if err != nil {
		l.fail(name, err)
		return 0
	}
	p := parser{file: name, dir: dir}
	p.parse(text)
	l.Resources, l.Warnings, l.problems = append(l.Resources, p.resources...), append(l.Warnings, p.warnings...), append(l.problems, p.problems...)
	if len(p.resources)+len(p.warnings)+len(p.problems) == 0 {
		l.Warnings = append(l.Warnings, resource.Problem{File: name, Message: "the file is empty"})
	}
	return len(p.resources)
}

// readText reads a file of limited size.
func readText(from io.Reader, decode func([]byte) (string, error)) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(from, fileBytesMax+1))
	switch {
	case err != nil:
		return "", err
	case len(raw) > fileBytesMax:
		return "", fmt.Errorf("the file is larger than %d MiB", fileBytesMax>>20)
	}
	return decode(raw)
}

// ReadText returns the contents of a text file as UTF-8, without a byte order mark.
func ReadText(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := readText(file, textfile.Decode)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, withoutPath(err))
	}
	return text, nil
}
