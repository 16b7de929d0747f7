// Command compat checks that the working tree is backward compatible with the previous release.
//
// It compares the Go packages that docs/go-packages.md lists, the commands with their flags, and the
// reference pages of properties, metrics, log events and alerts. It accepts an incompatible change
// that the changelog names in its section for the next version. It prints every other one, and then
// exits with status 1. Run it with `make compat`.
package main

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A change is an incompatible change.
type change struct {
	name string // the name that the changelog must contain, such as streams.Context.Send or --force
	text string
}

// A check returns the incompatible changes between two source trees.
type check struct {
	name string
	run  func(released, current string) ([]change, error)
}

func checks() []check {
	return []check{{"api", compareAPI}, {"commands", compareCommands}, {"reference", compareReferences}}
}

func main() {
	root := flag.String("root", ".", "root directory of the repository")
	release := flag.String("release", "", "commit of the previous release")
	flag.Parse()
	changes, err := run(*root, *release)
	if err != nil {
		fmt.Fprintln(os.Stderr, "compat:", err)
		os.Exit(2)
	}
	if len(changes) == 0 {
		fmt.Println("the changelog names every incompatible change since", *release)
		return
	}
	for _, c := range changes {
		fmt.Printf("`%s`\t%s\n", c.name, c.text)
	}
	fmt.Printf("\n%d incompatible changes since %s.\n", len(changes), *release)
	fmt.Println("Undo each one, or give its upgrade step and its name in the next version's section of CHANGELOG.md.")
	os.Exit(1)
}

func run(root, release string) ([]change, error) {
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
		return nil, fmt.Errorf("export commit %q (a shallow clone does not have it): %w", release, err)
	}
	return compare(released, current, checks())
}

// compare returns the incompatible changes between two source trees that the changelog does not name.
func compare(released, current string, selected []check) ([]change, error) {
	var changes []change
	for _, c := range selected {
		found, err := c.run(released, current)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}
		changes = append(changes, found...)
	}
	return withoutAnnounced(changes, released, current)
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

// A set maps the descriptions of items, such as "flag moldau start --data with a value", to their names.
type set map[string]string

// removed extracts a set from each of two inputs, and lists the items that only the first one has.
// An empty first set is an error, because it means that the extraction is broken.
func removed(released, current string, extract func(string) (set, error)) ([]change, error) {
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
	var changes []change
	for _, item := range slices.Sorted(maps.Keys(before)) {
		if _, remains := after[item]; !remains {
			changes = append(changes, change{before[item], item + ": removed or changed"})
		}
	}
	return changes, nil
}
