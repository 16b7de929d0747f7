package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// The packages that are instrumented for coverage. The guest's main package must be among them, or
// the guest writes no counters when it exits.
const (
	coveredPrefix = "github.com/moldau/moldau/broker"
	countedMain   = "github.com/moldau/moldau/sim/guest"
)

// errNoCounters distinguishes missing coverage data from an empty report.
var errNoCounters = errors.New("the guests wrote no coverage counters")

// runCoverage runs seeds with an instrumented guest and lists the lines of the broker that no seed
// reached.
func runCoverage(ctx context.Context, o *options, out io.Writer) (int, error) {
	if len(o.seeds) == 0 {
		return exitBroken, errors.New("no seeds: make sim-coverage SEEDS=1-100")
	}
	c, err := guestConfig(o.engine, out)
	if err != nil {
		return exitBroken, err
	}
	c.Cover = []string{coveredPrefix + "/...", countedMain}
	r, err := buildRunner(ctx, o, c)
	if err != nil {
		return exitBroken, err
	}
	defer r.close()
	var dirs []string
	for i, j := range o.jobsOf() {
		dir := filepath.Join(r.work, "cover", strconv.Itoa(i))
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return exitBroken, err
		}
		if err := r.cover(ctx, j, dir); err != nil {
			return exitBroken, err
		}
		dirs = append(dirs, dir)
	}
	profile := filepath.Join(r.work, "cover.txt")
	merge := exec.CommandContext(ctx, "go", "tool", "covdata", "textfmt", "-i="+strings.Join(dirs, ","), "-o="+profile)
	if text, err := merge.CombinedOutput(); err != nil {
		return exitBroken, fmt.Errorf("cannot merge coverage data: %w\n%s", err, text)
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		return exitBroken, err
	}
	blocks, err := readBlocks(string(text))
	if err != nil {
		return exitBroken, err
	}
	blocks = slices.DeleteFunc(blocks, func(b block) bool { return !strings.HasPrefix(b.file, coveredPrefix+"/") })
	if len(blocks) == 0 {
		return exitBroken, errNoCounters
	}
	writeUnreached(out, blocks)
	return exitOK, nil
}

// cover executes one run, which writes its counters to dir.
func (r *runner) cover(ctx context.Context, j job, dir string) error {
	p := r.params(j)
	p.Stdout, p.CoverDir = r.stdout(j, 1), dir
	res, err := r.guest.Run(ctx, p)
	if err != nil {
		return err
	}
	if reason := res.Broken(); reason != "" {
		return fmt.Errorf("seed %d of %s: %s", j.seed, j.scenario, reason)
	}
	return os.Remove(res.Stdout)
}

// block is a sequence of statements in a coverage profile.
type block struct {
	file        string
	first, last int // lines
	statements  int
	reached     bool
}

// readBlocks reads a coverage profile: "file:line.column,line.column statements count".
func readBlocks(profile string) (blocks []block, err error) {
	for line := range strings.Lines(profile) {
		file, rest, _ := strings.Cut(line, ":")
		if file == "mode" {
			continue
		}
		b := block{file: file}
		var count, column int
		_, err = fmt.Sscanf(rest, "%d.%d,%d.%d %d %d", &b.first, &column, &b.last, &column, &b.statements, &count)
		if err != nil {
			return nil, fmt.Errorf("coverage profile: invalid line %q", line)
		}
		b.reached = count > 0
		blocks = append(blocks, b)
	}
	return blocks, nil
}

// writeUnreached writes the unreached lines of each file and a total for each package.
func writeUnreached(out io.Writer, blocks []block) {
	slices.SortFunc(blocks, func(a, b block) int { return a.first - b.first })
	unreached := map[string][]string{} // ranges of lines, by file
	packages := map[string][]block{}
	for _, b := range blocks {
		name := filepath.Dir(b.file)
		packages[name] = append(packages[name], b)
		if !b.reached {
			unreached[b.file] = append(unreached[b.file], fmt.Sprintf("%d-%d", b.first, b.last))
		}
	}
	for _, file := range slices.Sorted(maps.Keys(unreached)) {
		fmt.Fprintf(out, "%s: %s\n", file, strings.Join(unreached[file], " "))
	}
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		fmt.Fprintf(out, "%s: %s\n", reachedShare(packages[name]), name)
	}
	fmt.Fprintf(out, "%s in total\n", reachedShare(blocks))
}

func reachedShare(blocks []block) string {
	all, reached := 0, 0
	for _, b := range blocks {
		all += b.statements
		if b.reached {
			reached += b.statements
		}
	}
	return fmt.Sprintf("%6.1f%% of %5d statements reached", 100*float64(reached)/float64(max(all, 1)), all)
}
