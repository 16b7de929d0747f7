package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// compareCommands builds both binaries, and compares their commands, aliases and flags.
func compareCommands(released, current string) ([]change, error) {
	return removed(released, current, func(root string) (set, error) {
		dir, err := os.MkdirTemp("", "moldau-compat")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir)
		binary := filepath.Join(dir, "moldau")
		if _, err := output(root, "go", "build", "-ldflags=-w", "-o", binary, "./cmd/moldau"); err != nil {
			return nil, err
		}
		items := set{}
		return items, walkCommands(binary, nil, items)
	})
}

// walkCommands adds a command and all its subcommands to items.
func walkCommands(binary string, path []string, items set) error {
	help, err := output("", binary, slices.Concat(path, []string{"--help"})...)
	if err != nil {
		return err
	}
	name := strings.Join(slices.Concat([]string{"moldau"}, path), " ")
	for _, sub := range parseHelp(name, help, items) {
		if err := walkCommands(binary, slices.Concat(path, []string{sub}), items); err != nil {
			return err
		}
	}
	return nil
}

var (
	flagLine    = regexp.MustCompile(`^  (?:(-\w), |    )(--[\w.-]+)( \S+)?`)
	flagDefault = regexp.MustCompile(`\(default ("[^"]*"|[-\d\[]\S*|true)\)$`)
	commandLine = regexp.MustCompile(`^  ([a-z][\w-]*)  *\S`)
)

// parseHelp adds the command, its aliases and its flags to items, and returns the names of its
// subcommands. After the usage lines, every section of cobra's help other than the aliases, the
// examples and the flags is a group of subcommands.
func parseHelp(name, help string, items set) (subcommands []string) {
	items["command "+name] = name
	_, help, _ = strings.Cut(help, "Usage:\n")
	section := "Usage:"
	for line := range strings.Lines(help) {
		line = strings.TrimRight(line, "\n")
		switch {
		case line == "":
		case line[0] != ' ':
			section = line
		case section == "Usage:" || section == "Examples:":
		case section == "Aliases:":
			for alias := range strings.SplitSeq(strings.TrimSpace(line), ", ") {
				items[fmt.Sprintf("alias %s of %s", alias, name)] = alias
			}
		case strings.HasSuffix(section, "Flags:"):
			addFlag(name, line, items)
		default:
			if m := commandLine.FindStringSubmatch(line); m != nil {
				subcommands = append(subcommands, m[1])
			}
		}
	}
	return subcommands
}

// addFlag adds one line of the help's flag list to items.
func addFlag(command, line string, items set) {
	m := flagLine.FindStringSubmatch(line)
	if m == nil {
		return
	}
	flag := "flag " + command + " " + m[2]
	if m[3] != "" {
		items[flag+" with a value"] = m[2]
	} else {
		items[flag+" without a value"] = m[2]
	}
	if m[1] != "" {
		items[flag+" as "+m[1]] = m[2]
	}
	if d := flagDefault.FindStringSubmatch(line); d != nil {
		items[flag+" default "+d[1]] = m[2]
	}
}
