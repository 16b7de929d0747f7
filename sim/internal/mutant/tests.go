package mutant

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/overlay"
	"github.com/moldau/moldau/sim/internal/pool"
)

const (
	// brokerPackage tests whole nodes, and thereby all mutated packages.
	brokerPackage = "broker"
	// testTimeout is the limit on the real time of one test.
	testTimeout = 2 * time.Minute
	// testCPU is the limit on the CPU time of one test.
	testCPU = 30 * time.Second
	// testMemoryKiB is the limit on the memory of one test.
	testMemoryKiB = 4 << 20
)

// Tests runs package tests with mutants.
//
// Each test runs in its own process, first with all remaining mutants together. If it fails, it must
// pass without mutants. Bisection then finds the mutants with which it fails alone, and repeats each
// such failure.
type Tests struct {
	Journal *Journal
	Root    string            // the module's directory
	Files   map[string][]byte // the result of Rewrite
	Work    string            // an empty directory for the binaries
	Broker  bool              // also run the tests of package broker
	Caught  bool              // also test the mutants that the simulator caught
	Workers int
	Log     io.Writer
}

// Do runs the tests of each mutant's package, followed by the tests of the enclosing packages.
func (t *Tests) Do(ctx context.Context) error {
	root, rootErr := filepath.Abs(t.Root)
	work, workErr := filepath.Abs(t.Work)
	if err := errors.Join(rootErr, workErr); err != nil {
		return err
	}
	empty := overlay.Overlay{Files: map[string]string{}}
	replacements, err := empty.With(root, t.Files).Write(work)
	if err != nil {
		return err
	}
	for _, dir := range t.packages() {
		tests, err := filepath.Glob(filepath.Join(t.Root, dir, "*_test.go"))
		if err != nil {
			return err
		}
		if len(tests) == 0 || len(t.remaining(dir, "")) == 0 {
			continue
		}
		b := &testBinary{path: filepath.Join(work, "package.test"), dir: filepath.Join(t.Root, dir), pkg: dir, total: len(t.Journal.mutants)}
		if _, err := goCommand(ctx, t.Root, "test", "-c", "-vet=off", "-trimpath", "-overlay", replacements, "-o", b.path, "./"+dir); err != nil {
			return err
		}
		if err := t.runPackage(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

// packages returns the directories whose tests may run. A directory precedes its parent.
func (t *Tests) packages() (dirs []string) {
	for _, m := range t.Journal.mutants {
		for dir := m.Package; dir != "." && (t.Broker || dir != brokerPackage); dir = path.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	slices.Reverse(dirs)
	return slices.Compact(dirs)
}

// remaining returns the mutants in or below dir that need the test binary with the given hash.
func (t *Tests) remaining(dir, binary string) (numbers []int) {
	j := t.Journal
	j.mu.Lock()
	defer j.mu.Unlock()
	for n, s := range j.states {
		wanted := s.run == nil || t.Caught && dir != brokerPackage
		if wanted && s.test == "" && strings.HasPrefix(j.mutants[n].Package+"/", dir+"/") && !slices.Contains(s.passed, binary) {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// runPackage runs all tests of a binary.
func (t *Tests) runPackage(ctx context.Context, b *testBinary) error {
	program, err := os.ReadFile(b.path)
	if err != nil {
		return err
	}
	hash := fmt.Sprintf("%.8x", sha256.Sum256(program))
	names, err := b.list(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(t.Log, "testing %d mutants with the %d tests of %s\n", len(t.remaining(b.pkg, hash)), len(names), b.pkg)
	err = pool.Each(ctx, t.Workers, len(names), func(ctx context.Context, _, i int) error {
		return t.runTest(ctx, b, names[i], t.remaining(b.pkg, hash))
	})
	if err != nil {
		return err
	}
	return t.Journal.record(entry{Passed: &passed{Binary: hash, Mutants: t.remaining(b.pkg, hash)}})
}

// runTest records which of the mutants one test catches.
func (t *Tests) runTest(ctx context.Context, b *testBinary, name string, mutants []int) error {
	if len(mutants) == 0 {
		return nil
	}
	together, err := b.run(ctx, name, mutants, testTimeout, testCPU)
	if err != nil || !together.failed {
		return err
	}
	control, err := b.run(ctx, name, nil, testTimeout, testCPU)
	if err != nil {
		return err
	}
	if control.failed {
		fmt.Fprintf(t.Log, "excluded: %s %s fails without mutants\n", b.pkg, name)
		return nil
	}
	// These limits detect a hang early. They leave room for a busy host.
	timeout, cpu := min(testTimeout, 20*time.Second+10*control.wall), min(testCPU, 3*time.Second+hangFactor*control.cpu)
	return t.bisect(b.pkg+" "+name, control.infected.among(mutants), func(active []int) (bool, error) {
		r, err := b.run(ctx, name, active, timeout, cpu)
		return r.failed, err
	})
}

// bisect records the suspects with which a test fails alone. The test has failed once with all of
// them.
func (t *Tests) bisect(test string, suspects []int, fails func(active []int) (bool, error)) error {
	for part := range slices.Chunk(suspects, max(1, (len(suspects)+1)/2)) {
		failed, err := fails(part)
		switch {
		case err != nil || !failed:
		case len(suspects) > 1:
			err = t.bisect(test, part, fails)
		default:
			id := t.Journal.mutants[part[0]].ID
			fmt.Fprintf(t.Log, "caught %s: %s\n", id, test)
			err = t.Journal.record(entry{Caught: &catch{Mutant: id, Test: test}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// testBinary is the compiled tests of one package.
type testBinary struct {
	path  string
	dir   string // the working directory
	pkg   string // relative to the module root
	total int    // number of mutants in the build
}

type testResult struct {
	failed    bool
	infected  Infections
	wall, cpu time.Duration
}

// list returns the names of the tests, including the examples and the fuzz targets.
func (b *testBinary) list(ctx context.Context) ([]string, error) {
	cmd := exec.CommandContext(ctx, b.path, "-test.list", "^(Test|Example|Fuzz)")
	cmd.Dir = b.dir
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("cannot list the tests of %s: %w", b.pkg, err)
	}
	return strings.Fields(string(out)), nil
}

// run runs one test. A mutant may loop or allocate without end, so the shell sets resource limits.
func (b *testBinary) run(ctx context.Context, name string, active []int, timeout, cpu time.Duration) (testResult, error) {
	limits := fmt.Sprintf(`ulimit -t %.0f; ulimit -d %d; exec "$@"`, cpu.Seconds(), testMemoryKiB)
	cmd := exec.CommandContext(ctx, "sh", "-c", limits, "sh", b.path, "-test.run", "^"+name+"$", "-test.failfast", "-test.timeout", timeout.String())
	// Package rapid would otherwise shrink each failure and save it in the source tree.
	cmd.Dir, cmd.Env = b.dir, append(os.Environ(), "SIM_OPTIONS="+Selection(b.total, active), "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	began := time.Now()
	err := cmd.Run()
	var exit *exec.ExitError
	if ctx.Err() != nil || err != nil && !errors.As(err, &exit) {
		return testResult{}, errors.Join(ctx.Err(), err)
	}
	r := testResult{failed: err != nil, wall: time.Since(began), cpu: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}
	r.infected, _ = SplitOutput(stderr.String())
	return r, nil
}
