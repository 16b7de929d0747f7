package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// journal is the file that lists the commands that passed. Each line has the hash of the source
// tree, the command and its duration. The file is not synced, because a lost line only repeats a command.
type journal struct {
	mu     sync.Mutex // guards passed and changed
	file   *os.File
	tree   string
	passed map[string]time.Duration // by command, for this tree
	// changed means that the tree has changed during this run. The later results apply to no single tree.
	changed bool
}

const journalLine = "%s %q %d\n"

func openJournal() (*journal, error) {
	if err := os.MkdirAll(outDir, 0o755); err != nil {
		return nil, err
	}
	tree, err := hashTree()
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(outDir+"/passed", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	j := &journal{file: file, tree: tree, passed: map[string]time.Duration{}}
	if err := j.load(); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return j, nil
}

func (j *journal) load() error {
	if err := syscall.Flock(int(j.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("another run is using %s: %w", outDir, err)
	}
	text, err := io.ReadAll(j.file)
	for line := range strings.Lines(string(text)) {
		var tree, command string
		var duration time.Duration
		if _, err := fmt.Sscanf(line, journalLine, &tree, &command, &duration); err == nil && tree == j.tree {
			j.passed[command] = duration
		}
	}
	return err
}

// duration returns the duration of a command that has passed, and otherwise zero.
func (j *journal) duration(c command) time.Duration {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.passed[c.String()]
}

func (j *journal) treeChanged() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.changed
}

// record adds a command that has passed, unless the tree has changed.
func (j *journal) record(c command, duration time.Duration) error {
	tree, err := hashTree()
	if err != nil {
		return err
	}
	if !j.remember(c, duration, tree) {
		return nil
	}
	_, err = fmt.Fprintf(j.file, journalLine, j.tree, c.String(), duration)
	return err
}

func (j *journal) remember(c command, duration time.Duration, tree string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.changed = j.changed || tree != j.tree
	if !j.changed {
		j.passed[c.String()] = duration
	}
	return !j.changed
}

// hashTree hashes the commit, the uncommitted changes, the untracked files and the Go configuration.
func hashTree() (string, error) {
	ctx := context.Background()
	untracked, err := output(ctx, "git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return "", err
	}
	files := strings.FieldsFunc(untracked, func(r rune) bool { return r == 0 })
	hash := sha256.New()
	for _, c := range append(commands(
		"git rev-parse HEAD",
		"git diff --binary --no-ext-diff --no-textconv HEAD",
		"go env GOVERSION GOFLAGS GOOS GOARCH CGO_ENABLED",
	), append(command{"git", "hash-object", "--"}, files...)) {
		text, err := output(ctx, c...)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(hash, "%q %q\n", c, text)
	}
	return fmt.Sprintf("%.12x", hash.Sum(nil)), nil
}
