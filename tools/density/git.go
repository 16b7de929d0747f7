package main

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// sourceFiles selects the checked files. ESLint finds the inline scripts of HTML files.
var sourceFiles = []string{"--", "*.go", "*.js", "*.mjs", "*.cjs", "*.html"}

// A position identifies a line of the working tree.
type position struct {
	file string
	line int
}

// changes is the difference between the release and the working tree.
type changes struct {
	added     map[position]bool
	untracked []string
	removed   []string // the text of the lines of the release that are no longer in their place
}

// files returns the sorted names of the files that have added lines.
func (c changes) files() []string {
	names := slices.Clone(c.untracked)
	for at := range c.added {
		names = append(names, at.file)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c changes) isAdded(at position) bool {
	return c.added[at] || slices.Contains(c.untracked, at.file)
}

func (c checker) readChanges() (changes, error) {
	if err := c.requireBase(); err != nil {
		return changes{}, err
	}
	// Unlike git diff, diff-index ignores the user's settings for prefixes, colors and external programs.
	// The indicators distinguish the lines of a file from the headers, which start with + and -.
	args := []string{
		"-c", "core.quotePath=false", "diff-index", "--unified=0", "--find-renames", "-l0",
		"--output-indicator-old=<", "--output-indicator-new=>", c.base,
	}
	patch, err := c.git(append(args, sourceFiles...)...)
	if err != nil {
		return changes{}, err
	}
	diff := changes{added: map[position]bool{}}
	var next position
	for line := range strings.SplitSeq(patch, "\n") {
		switch {
		case strings.HasPrefix(line, "+++ "):
			// Git appends a tab to a name that contains a space.
			next.file = strings.TrimSuffix(strings.TrimPrefix(line, "+++ b/"), "\t")
		case strings.HasPrefix(line, "@@ "):
			var oldRange string
			if _, err := fmt.Sscanf(line, "@@ %s +%d", &oldRange, &next.line); err != nil {
				return changes{}, fmt.Errorf("read the hunk header %q: %w", line, err)
			}
		case strings.HasPrefix(line, "<"):
			diff.removed = append(diff.removed, line[1:])
		case strings.HasPrefix(line, ">"):
			diff.added[next] = true
			next.line++
		}
	}
	untracked, err := c.git(append([]string{"ls-files", "-z", "--others", "--exclude-standard"}, sourceFiles...)...)
	diff.untracked = strings.FieldsFunc(untracked, func(r rune) bool { return r == 0 })
	return diff, err
}

// requireBase returns an error with the remedy if the history does not contain the release.
func (c checker) requireBase() error {
	if c.base == "" {
		return errors.New("-base must name the commit of the latest release; make density sets it")
	}
	shallow, err := c.git("rev-parse", "--is-shallow-repository")
	if err != nil {
		return fmt.Errorf("the check needs the history, which a source archive omits; run it in a git clone: %w", err)
	}
	if _, err := c.git("cat-file", "-e", c.base+"^{commit}"); err == nil {
		return nil
	}
	if strings.TrimSpace(shallow) == "true" {
		return fmt.Errorf("this shallow clone does not have the release %s; run git fetch --unshallow", c.base)
	}
	return fmt.Errorf("this repository does not have the release %s; run the check in a full clone of Moldau", c.base)
}

func (c checker) git(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command("git", args...)
	cmd.Dir = c.root
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}
