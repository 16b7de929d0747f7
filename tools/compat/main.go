// Command compat checks that the working tree is backward compatible with the releases.
//
// It compares the two trees' Go API, commands, flags, properties, metrics, routes, environment
// variables and JSON fields. It prints each incompatible change, and exits with status 1 if there
// is one that exceptions.txt does not list, or a new importable name that added.txt does not list.
// Run it with `make compat`.
package main

import (
	"bytes"
	_ "embed"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// releases lists the commits that the working tree must remain compatible with, the latest first: 0.4.0,
// 0.3.0 and 0.2.0. Version 0.1.0 guarantees only its data format, which the broker's tests check.
const releases = "80d7faff,bcc8939c,dc31c2af"

//go:embed exceptions.txt
var exceptions string

//go:embed added.txt
var added string

// A check returns the incompatible changes between two source trees, one line for each.
type check struct {
	name string
	run  func(released, current string) ([]string, error)
}

func checks() []check {
	return []check{
		{"api", compareAPI}, {"additions", findAdditions}, {"commands", compareCommands},
		{"reference", compareReferences}, {"names", compareNames},
	}
}

func main() {
	root := flag.String("root", ".", "root directory of the repository")
	commits := flag.String("release", releases, "commits to compare with, separated by commas, the latest first")
	only := flag.String("only", "", "run only this check: api, additions, commands, reference or names")
	latest := flag.Bool("latest", false, "compare only with the first of the commits")
	flag.Parse()
	if *latest {
		*commits, _, _ = strings.Cut(*commits, ",")
	}
	selected := slices.DeleteFunc(checks(), func(c check) bool { return *only != "" && c.name != *only })
	if len(selected) == 0 {
		fmt.Fprintf(os.Stderr, "compat: unknown check %q\n", *only)
		os.Exit(2)
	}
	for release := range strings.SplitSeq(*commits, ",") {
		changes, err := run(*root, release, selected)
		if err != nil {
			fmt.Fprintln(os.Stderr, "compat:", err)
			os.Exit(2)
		}
		if len(changes) > 0 {
			fmt.Printf("%s\n\n%d changes since %s; see docs/upgrading.md for the policy, and tools/compat/added.txt for new names\n",
				strings.Join(changes, "\n"), len(changes), release)
			os.Exit(1)
		}
		fmt.Println("no incompatible changes since", release)
		selected = slices.DeleteFunc(selected, func(c check) bool { return c.name == "additions" })
	}
}

func run(root, release string, selected []check) ([]string, error) {
	current, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	released, err := os.MkdirTemp("", "moldau-compat")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(released)
	if err := export(current, release, released); err != nil {
		return nil, fmt.Errorf("export commit %s (a shallow clone does not have it): %w", release, err)
	}
	var changes []string
	for _, c := range selected {
		found, err := c.run(released, current)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		changes = append(changes, found...)
	}
	return withoutExceptions(changes, exceptions+"\n"+added), nil
}

// export writes the files of a commit to dir.
func export(repository, commit, dir string) error {
	archive := filepath.Join(dir, "source.tar")
	if _, err := output(repository, "git", "archive", "-o", archive, commit); err != nil {
		return err
	}
	_, err := output(dir, "tar", "-xf", archive)
	return err
}

// withoutExceptions removes the changes that appear as a whole line in list.
func withoutExceptions(changes []string, list string) []string {
	allowed := strings.Split(list, "\n")
	return slices.DeleteFunc(changes, func(change string) bool { return slices.Contains(allowed, change) })
}

// output runs a program in dir and returns its standard output.
func output(dir, program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr = dir, environment(), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, stderr.Bytes())
	}
	return string(out), nil
}

// environment returns the environment for child processes. Each module is built from its own
// go.mod, as it is for users, and no MOLDAU_ variable changes the default value of a flag.
func environment() []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "MOLDAU_") })
	return append(env, "GOWORK=off")
}

// A set holds descriptions of released items, such as "flag moldau start --data string".
type set map[string]bool

const removedSuffix = ": removed or changed"

// removed extracts a set from each of two inputs, and lists the items that only the first one has.
// An empty first set is an error, because it means that the extraction is broken.
func removed(released, current string, extract func(string) (set, error)) ([]string, error) {
	before, err := extract(released)
	if err != nil {
		return nil, err
	}
	if len(before) == 0 {
		return nil, fmt.Errorf("found nothing to compare in %s", released)
	}
	after, err := extract(current)
	if err != nil {
		return nil, err
	}
	var changes []string
	for item := range before {
		if !after[item] {
			changes = append(changes, item+removedSuffix)
		}
	}
	slices.Sort(changes)
	return changes, nil
}
