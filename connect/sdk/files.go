package sdk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Path is a file or directory of the worker that a configuration names.
type Path struct {
	// Key is the property that contains Name.
	Key, Name string
	// Siblings is set if the connector also reads other files in the directory of Name.
	Siblings bool
}

// Files opens the files that a worker's operator allows. The zero value allows all files.
type Files struct {
	setting string // lists allowed; empty if all files are allowed
	allowed []string
}

// LimitFiles returns Files that reach only the listed directories and files. Errors advise the setting.
func LimitFiles(setting string, allowed []string) Files { return Files{setting, allowed} }

// Limited reports whether some files are out of reach.
func (f Files) Limited() bool { return f.setting != "" }

// Check returns an error if a name, or the target of a symbolic link in it, is out of reach. The file does
// not have to exist. Prefer OpenFile, because a link can change after the check.
func (f Files) Check(name string) error {
	_, _, err := f.locate(name)
	return err
}

// OpenFile is like os.OpenFile for a file within reach.
func (f Files) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	dir, inside, err := f.locate(name)
	if err != nil {
		return nil, err
	}
	if dir == "" {
		return os.OpenFile(inside, flag, perm)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	file, err := root.OpenFile(inside, flag, perm)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		failure.Path = name
	}
	return file, err
}

// Open is like os.Open for a file within reach.
func (f Files) Open(name string) (*os.File, error) { return f.OpenFile(name, os.O_RDONLY, 0) }

// ReadFile is like os.ReadFile for a file within reach.
func (f Files) ReadFile(name string) ([]byte, error) {
	file, err := f.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(file)
}

// locate returns the allowed directory that contains a file, and the file's name within it. The directory is
// empty if the name itself is allowed.
func (f Files) locate(name string) (dir, inside string, err error) {
	if !f.Limited() || slices.Contains(f.allowed, name) { // such as /dev/stdout, whose target has no path
		return "", name, nil
	}
	target, resolved := resolve(name)
	for _, entry := range f.allowed {
		dir, valid := resolve(entry)
		inside, err := filepath.Rel(dir, target)
		switch {
		case !resolved || !valid || err != nil:
		case inside == ".":
			return "", target, nil
		case filepath.IsLocal(inside):
			return dir, inside, nil
		}
	}
	// The error is the same for each cause, so that it reveals nothing about other files.
	return "", "", fmt.Errorf("%s is outside the directories that the worker allows, or is a link that leaves them: "+
		"add its directory to %s on each worker", name, f.setting)
}

// resolve returns the absolute form of a name without symbolic links. It appends the parts that do not exist.
// It must not clean the name first, because the operating system follows a link before it applies "..".
func resolve(name string) (string, bool) {
	const separator = string(filepath.Separator)
	if !filepath.IsAbs(name) {
		working, err := os.Getwd()
		if err != nil {
			return "", false
		}
		name = working + separator + name
	}
	target, err := filepath.EvalSymlinks(name)
	if err == nil {
		return target, true
	}
	name = strings.TrimRight(name, separator)
	dir, base := filepath.Split(name)
	_, notLink := os.Readlink(name)
	if dir == "" || base == ".." || notLink == nil { // creating a file through a broken link would follow it
		return "", false
	}
	dir, resolved := resolve(dir)
	return filepath.Join(dir, base), resolved
}
