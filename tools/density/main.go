// Command density checks the Go and JavaScript lines that are new or have changed since a release, including
// uncommitted and untracked files. It reports these findings:
//
//   - A line is wider than 120 columns.
//   - An && within an || has no parentheses.
//   - A condition has five or more terms.
//
// It ignores generated files, and lines that were only moved or whose names were only changed.
// `make density` runs it.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A rule is the text of a finding: the fault and its remedy.
type rule string

const (
	wideLine  rule = "the line is wider than 120 columns (a tab counts as 4); wrap it, or name a part of it"
	mixed     rule = "&& within || has no parentheses; add them, or assign the && to a named variable"
	manyTerms rule = "the condition has five or more terms; assign some to named variables, or return early"
)

// A finding is a violation of a rule in a range of lines. The first line of a file is 1.
type finding struct {
	file        string
	first, last int
	rule        rule
}

// A checker checks one working tree.
type checker struct {
	root string // the working tree
	base string // the commit of the release
	// eslintRoot is the checkout whose tools/js is used. If it is empty, JavaScript is not checked.
	eslintRoot string
}

var generated = regexp.MustCompile(`\A(//.*\n|\r?\n)*// Code generated .* DO NOT EDIT\.`)

func main() {
	base := flag.String("base", "", "the commit of the latest release")
	goOnly := flag.Bool("go-only", false, "omit JavaScript, which needs Node.js")
	flag.Parse()

	c := checker{root: ".", base: *base}
	if !*goOnly {
		c.eslintRoot = c.root
	}
	report, err := c.check()
	if err != nil {
		fmt.Fprintln(os.Stderr, "density:", err)
		os.Exit(2)
	}
	for _, line := range report {
		fmt.Println(line)
	}
	if len(report) > 0 {
		os.Exit(1)
	}
}

// check returns one message for each finding in new code.
func (c checker) check() ([]string, error) {
	diff, err := c.readChanges()
	if err != nil {
		return nil, err
	}
	var findings []finding
	var scripts []string
	sources := map[string][]string{}
	for _, file := range diff.files() {
		source, err := os.ReadFile(filepath.Join(c.root, file))
		if err != nil {
			return nil, err
		}
		if generated.Match(source) {
			continue
		}
		sources[file] = strings.Split(string(source), "\n")
		if filepath.Ext(file) != ".go" {
			scripts = append(scripts, file)
			continue
		}
		found, err := checkGo(file, source)
		if err != nil {
			return nil, err
		}
		findings = append(findings, found...)
	}
	if c.eslintRoot != "" && len(scripts) > 0 {
		found, err := c.checkJavaScript(scripts)
		if err != nil {
			return nil, err
		}
		findings = append(findings, found...)
	}
	return reportNew(findings, sources, diff), nil
}

// reportNew returns the sorted messages of the findings that have a new line.
func reportNew(findings []finding, sources map[string][]string, diff changes) []string {
	slices.SortFunc(findings, func(a, b finding) int {
		return cmp.Or(cmp.Compare(a.file, b.file), cmp.Compare(a.first, b.first), cmp.Compare(a.rule, b.rule))
	})
	suspects := map[position]string{}
	added := make([][]position, len(findings))
	for i, f := range findings {
		for line := f.first; line <= f.last; line++ {
			at := position{f.file, line}
			text := sources[f.file][line-1]
			// A term can span many lines, as a function literal does. Only the operators make a condition dense.
			relevant := f.rule == wideLine || strings.Contains(text, "&&") || strings.Contains(text, "||")
			if relevant && diff.isAdded(at) {
				suspects[at] = text
				added[i] = append(added[i], at)
			}
		}
	}
	old := findOld(suspects, diff.removed)
	var report []string
	for i, f := range findings {
		if slices.ContainsFunc(added[i], func(at position) bool { return !old[at] }) {
			report = append(report, fmt.Sprintf("%s:%d: %s", f.file, f.first, f.rule))
		}
	}
	return slices.Compact(report)
}
