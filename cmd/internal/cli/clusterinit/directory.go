package clusterinit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
)

// directory is the path of the directory with a cluster's files.
type directory string

func (d directory) path(name string) string {
	return filepath.Join(string(d), filepath.FromSlash(name))
}

// read returns the content of a file, and whether the file exists.
func (d directory) read(name string) (text string, exists bool, err error) {
	content, err := os.ReadFile(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	return string(content), err == nil, err
}

// layout returns the description of the cluster. It is nil if the directory is missing or empty.
func (d directory) layout() (*layout, error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil, nil
	}
	text, exists, err := d.read(layoutFile)
	if err != nil {
		return nil, err
	}
	if !exists {
		return nil, fmt.Errorf("%s is not empty and has no %s: restore that file, choose another --dir, or empty the directory if the first run was interrupted", d, layoutFile)
	}
	text, err = textfile.Decode([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path(layoutFile), err)
	}
	var l layout
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields() // saving would drop the fields of a newer version
	if err = decoder.Decode(&l); err == nil {
		err = l.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path(layoutFile), err)
	}
	return &l, nil
}

func (l *layout) file() file {
	text, _ := json.MarshalIndent(l, "", "  ") // strings and integers
	return file{string(text) + "\n", public}
}

// irreplaceable returns a file that cannot be generated again, because the hosts depend on its content.
func (d directory) irreplaceable(name string) (string, error) {
	text, _, err := d.read(name)
	if err == nil && text == "" {
		err = fmt.Errorf("%s is missing or empty: restore it from your backup", d.path(name))
	}
	return text, err
}

func (d directory) secrets() (s secrets, err error) {
	text, err := d.irreplaceable(secretsFile)
	if err != nil {
		return s, err
	}
	list, err := properties.Parse(d.path(secretsFile), strings.NewReader(text))
	if err != nil {
		return s, err
	}
	fields := map[string]*string{adminKey: &s.admin, nodeKey: &s.node, servicesKey: &s.services, metricsKey: &s.metrics}
	for _, p := range list {
		if field := fields[p.Name]; field != nil {
			*field = p.Value
		}
	}
	for _, name := range clikit.SortedKeys(fields) {
		if !isPlainWord(*fields[name]) {
			return s, fmt.Errorf("%s has no valid %s: restore the file from your backup", d.path(secretsFile), name)
		}
	}
	return s, nil
}

// create writes a new directory. It appears under its name only when it is complete.
func (d directory) create(files tree) error {
	target, err := filepath.Abs(string(d))
	if resolved, linkErr := filepath.EvalSymlinks(target); linkErr == nil {
		target = resolved
	}
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(target), 0o755)); err != nil {
		return err
	}
	if _, err := os.Stat(target); err == nil { // it may be a mount point or the working directory, which cannot be replaced
		return d.update(files)
	}
	staging, err := os.MkdirTemp(filepath.Dir(target), "."+filepath.Base(target)+".")
	if err != nil {
		return err
	}
	if err = directory(staging).update(files); err == nil {
		err = os.Rename(staging, target)
	}
	return errors.Join(err, os.RemoveAll(staging))
}

// update writes files. The description comes last, so that an interrupted command can be repeated.
func (d directory) update(files tree) error {
	for _, name := range clikit.SortedKeys(files) {
		if name == layoutFile {
			continue
		}
		if err := d.write(name, files[name]); err != nil {
			return err
		}
	}
	if description, changed := files[layoutFile]; changed {
		return d.write(layoutFile, description)
	}
	return nil
}

// write replaces a file atomically.
func (d directory) write(name string, f file) error {
	target := d.path(name)
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return err
	}
	temporary, err := os.CreateTemp(filepath.Dir(target), ".new")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	_, err = temporary.WriteString(f.text)
	// The content must be durable before the rename, or a power loss could leave an empty key.
	if err = errors.Join(err, temporary.Chmod(f.mode), temporary.Sync(), temporary.Close()); err != nil {
		return err
	}
	return os.Rename(temporary.Name(), target)
}
