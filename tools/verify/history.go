package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// modified follows the name of a commit if the source tree differs from it.
const modified = "+"

// history keeps the latest result of each step of a sample, across runs and commits. Each result is a file, so
// the directories of several hosts can be merged by copying. The files are not synced, because a run rebuilds them.
type history struct {
	sample sample
	steps  []string // all steps, selected or not
}

func (h history) path(step string) string {
	return filepath.Join(outDir, "results", h.sample.name, fileName(step)+".json")
}

func (h history) save(r row) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	err = os.MkdirAll(filepath.Dir(h.path(r.Step)), 0o755)
	if err != nil {
		return err
	}
	return os.WriteFile(h.path(r.Step), text, 0o644)
}

// others returns the results of the steps that are not in this run, and the steps without a readable result.
func (h history) others(current []row) (earlier []row, unknown []string) {
	for _, step := range h.steps {
		if slices.ContainsFunc(current, func(r row) bool { return r.Step == step }) {
			continue
		}
		var r row
		text, err := os.ReadFile(h.path(step))
		if err != nil || json.Unmarshal(text, &r) != nil {
			unknown = append(unknown, step)
			continue
		}
		earlier = append(earlier, r)
	}
	return earlier, unknown
}

// describeCommit returns the name of the commit that is tested.
func describeCommit(ctx context.Context) (string, error) {
	commit, err := output(ctx, "git", "rev-parse", "HEAD")
	if err != nil {
		return "", err
	}
	name := commit[:sampleDigits]
	changes, err := output(ctx, "git", "status", "--porcelain")
	if strings.TrimSpace(changes) != "" {
		name += modified
	}
	return name, err
}
