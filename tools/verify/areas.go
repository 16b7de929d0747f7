package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// otherArea holds the packages that .ci/suites does not list. They have no heavy tests.
const otherArea = "other"

// area is a line of .ci/suites.
type area struct {
	name     string
	packages []goPackage
}

type goPackage struct {
	dir         string // starts with "./"
	hasTests    bool
	fuzzTargets []string
}

var testFunction = regexp.MustCompile(`(?m)^func (\w+)\(\w+ \*testing\.[TF]\)`)

func loadAreas(ctx context.Context) (areas []area, err error) {
	lines, err := readTable(".ci/suites")
	if err != nil {
		return nil, err
	}
	all, err := listPackages(ctx)
	if err != nil {
		return nil, err
	}
	others := slices.Clone(all)
	for _, fields := range lines {
		a := area{name: fields[0]}
		for _, pattern := range fields[1:] {
			parent, recursive := strings.CutSuffix(pattern, "/...")
			matches := func(p goPackage) bool { return p.dir == parent || recursive && strings.HasPrefix(p.dir, parent+"/") }
			if !slices.ContainsFunc(all, matches) {
				return nil, fmt.Errorf(".ci/suites: %s matches no package", pattern)
			}
			for _, p := range all {
				if matches(p) {
					a.packages = append(a.packages, p)
				}
			}
			others = slices.DeleteFunc(others, matches)
		}
		areas = append(areas, a)
	}
	return append(areas, area{otherArea, others}), nil
}

// listPackages returns the packages of the workspace.
func listPackages(ctx context.Context) (packages []goPackage, err error) {
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	const format = "{{.Dir}}\t{{join .TestGoFiles ` `}} {{join .XTestGoFiles ` `}}"
	list, err := output(ctx, "go", "list", "-find", "-f", format, "work")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(list) {
		dir, files, _ := strings.Cut(line, "\t")
		p := goPackage{dir: "." + strings.TrimPrefix(dir, root)}
		for file := range strings.FieldsSeq(files) {
			source, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil {
				return nil, err
			}
			for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
				p.hasTests = true
				if strings.HasPrefix(match[1], "Fuzz") {
					p.fuzzTargets = append(p.fuzzTargets, match[1])
				}
			}
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// readTable returns the words of each line that is neither empty nor a comment.
func readTable(path string) (lines [][]string, err error) {
	text, err := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) > 0 && !strings.HasPrefix(line, "#") {
			lines = append(lines, fields)
		}
	}
	return lines, err
}
