package main

import (
	"cmp"
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("bash", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

const commit = "git add . && git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m change"

// enterRepository changes to a new repository with one commit.
func enterRepository(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, ".gitignore", "/out\n/bin\n")
	write(t, ".ci/skips", "ignore generates a file\noptional no account\n")
	shell(t, "echo 1 >source; mkdir out; git init -q; "+commit)
}

func fake(name string, scripts ...string) step {
	s := step{name: name}
	for _, script := range scripts {
		s.commands = append(s.commands, command{"bash", "-c", script})
	}
	return s
}

func expectText(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("%q is missing in\n%s", pattern, text)
		}
	}
}

func expectRun(ctx context.Context, t *testing.T, steps []step, want int, patterns ...string) {
	t.Helper()
	expectHistory(ctx, t, steps, history{sample: sample{name: "12345678"}}, want, patterns...)
}

func expectHistory(ctx context.Context, t *testing.T, steps []step, h history, want int, patterns ...string) {
	t.Helper()
	for i := range steps {
		steps[i].limit = cmp.Or(steps[i].limit, time.Hour)
	}
	var out strings.Builder
	status, err := runSteps(ctx, steps, h, &out)
	if status != want {
		t.Errorf("status %d, want %d: %v\n%s", status, want, err, &out)
	}
	expectText(t, out.String(), patterns...)
}

func TestResults(t *testing.T) {
	enterRepository(t)
	t.Setenv("ONLY", "a")
	t.Setenv("SEED", "7")
	t.Setenv("SAMPLE", "12345678")
	t.Setenv("KARAPACE_SOURCE", "source")
	t.Setenv("SUITE", "nowhere")
	t.Setenv("SUITE_FILE", "source")
	for _, c := range []struct {
		step    step
		status  int
		pattern string
	}{
		{fake("a", `[[ -z $ONLY$SEED$SAMPLE$KARAPACE_SOURCE && $MOLDAU_BINARY = /* ]]`), exitPassed, `a +passed +[0-9a-f]{8} +\w+s .*share: all; 1 of 1`},
		{fake("a/b", "echo out; echo err >&2; false", "echo next"), exitFailed, `a/b +FAILED .* 1 of 2.*\nlast +passed`},
		{fake("a", "exit 77"), exitIncomplete, `a +not run`},
		{step{name: "a", commands: commands("sleep 600"), limit: time.Millisecond}, exitFailed, `(?s)at the time limit.*last +passed`},
		{step{name: "a", choose: takingTurns(1, "false"), share: share{parts: 2}}, exitPassed, `a +not sampled .*0 of 1 runs`},
		{fake("a"), exitFailed, `no commands`},
		{step{name: "a", commands: commands("true -json")}, exitIncomplete, `no test ran`},
		{step{name: "a", commands: commands("false"), essential: true}, exitFailed, `last +not run`},
		{step{name: "a", programs: []string{"no-such-peer"}}, exitIncomplete, `no-such-peer is not installed`},
		{step{name: "a", variable: "NO_SUITE", optional: true}, exitPassed, `a +not run`},
		{step{name: "a", variable: "NO_SUITE"}, exitIncomplete, `NO_SUITE is not set`},
		{step{name: "a", variable: "SUITE", optional: true}, exitFailed, `SUITE: stat nowhere`},
		{step{name: "a", variable: "SUITE_FILE", commands: commands("true")}, exitPassed, `a +passed`},
	} {
		expectRun(t.Context(), t, []step{c.step, fake("last", "true")}, c.status, c.pattern)
	}
	expectText(t, string(must(os.ReadFile("out/verify/a-b.log"))), "\nout\nerr\n== .*\nnext\n")
}

func TestResumesOnlyOnTheSameTree(t *testing.T) {
	enterRepository(t)
	steps := []step{fake("peers", "printf p >>out/ran"),
		fake("a", "printf a >>out/ran", "printf f >>out/ran; false", "printf n >>out/ran; exit 77")}
	steps[0].always = true
	for _, c := range []struct{ change, want string }{
		{"", "pafn"},
		{"", "pfn"},
		{commit, "pafn"},
		{"echo 2 >source", "pafn"},
		{"echo 3 >source; git add source", "pafn"},
		{"echo 1 >'new file'", "pafn"},
		{"echo 2 >'new file'", "pafn"},
		{"mv 'new file' renamed", "pafn"},
		{"printf torn >>out/verify/passed", "pfn"},
	} {
		shell(t, "rm -f out/ran; "+c.change)
		expectRun(t.Context(), t, steps, exitFailed)
		if got := string(must(os.ReadFile("out/ran"))); got != c.want {
			t.Errorf("after %q: ran %s, want %s", c.change, got, c.want)
		}
	}
}

func TestChangeDuringTheRunIsNotRecorded(t *testing.T) {
	enterRepository(t)
	check := fake("check", "grep 2 source")
	expectRun(t.Context(), t, []step{fake("edit", "echo 2 >source"), check}, exitIncomplete, "tree changed")
	shell(t, "git checkout source")
	expectRun(t.Context(), t, []step{check}, exitFailed)
}

func TestOneRunAtATime(t *testing.T) {
	enterRepository(t)
	defer must(openJournal()).file.Close()
	expectRun(t.Context(), t, nil, exitError)
}

// The children ignore SIGTERM, and one has its own process group. They hold a pipe open while they run.
func TestInterruptionStopsTheChildren(t *testing.T) {
	enterRepository(t)
	shell(t, "mkfifo out/pipe")
	const child = `(trap '' TERM; printf x; sleep 120; printf survived) & `
	steps := []step{
		fake("a", "true", "[[ -p out/pipe ]] || exit 0; trap 'exit 0' TERM; exec >out/pipe; "+child+"set -m; "+child+"wait"),
		fake("b", ":"),
	}
	ctx, interrupt := context.WithCancel(t.Context())
	rest := make(chan []byte)
	go func() {
		pipe := must(os.Open("out/pipe"))
		defer pipe.Close()
		must(io.ReadFull(pipe, make([]byte, 2)))
		interrupt()
		rest <- must(io.ReadAll(pipe))
	}()
	expectRun(ctx, t, steps, exitIncomplete, `a +not run .*1 of 2 commands passed, interrupted`, `b +not run`)
	if text := <-rest; len(text) > 0 {
		t.Errorf("a child %s", text)
	}
	shell(t, "rm out/pipe")
	expectRun(t.Context(), t, steps, exitPassed, `2 of 2 commands passed \(1 earlier\)`)
}

// TestModule runs the real go command on a small module.
func TestModule(t *testing.T) {
	enterRepository(t)
	write(t, "go.mod", "module m\ngo 1.26\n")
	write(t, "Makefile", "build:\n\tmkdir -p bin; touch bin/moldau\n")
	write(t, ".ci/peers", "#!/bin/sh\n")
	write(t, ".ci/suites", "# comment\none ./a/...\n")
	write(t, "ab/a_test.go", "package a\nimport \"testing\"\nfunc FuzzOther(f *testing.F) {}")
	write(t, "a/b/a_test.go", `package a
import "testing"
const heavy = "HEAVY_TESTS"
func TestOrdinary(t *testing.T) { t.Fail() }
func TestBare(t *testing.T) { _ = heavy; t.Run("sub", func(t *testing.T) { t.SkipNow() }) }
func TestPeer(t *testing.T) { t.Log(heavy, "generates a file"); t.Skip("no kcat\nat all") }
func TestIgnored(t *testing.T) { _ = heavy; t.Skip("generates a file") }
func TestOptional(t *testing.T) { _ = heavy; t.Skip("no account") }`)
	var out strings.Builder
	status, err := verify(t.Context(), options{only: "heavy", full: true}, &out)
	if status != exitIncomplete {
		t.Errorf("status %d: %v", status, err)
	}
	expectText(t, out.String(), `one/heavy +not run`, "2 passed, 0 failed, 1 not run", "FULL=1 ONLY=one/heavy\n",
		`not run\n.*TestBare/sub: \n.*TestPeer: no kcat\n\n`, `\(optional\)\n.*TestOptional: no account\n\n`)

	out.Reset()
	shell(t, "rm bin/moldau")
	must(verify(t.Context(), options{only: "heavy", sample: "0123456789", planOnly: true}, &out))
	expectText(t, out.String(), "Sample: 01234567\n", `one/heavy .*: all\n.*TestBare`)
	shell(t, "[[ ! -e bin/moldau ]]")
	status, _ = verify(t.Context(), options{only: "heavy", sample: "HEAD", full: true, planOnly: true}, &out)
	if status != exitError {
		t.Error("FULL is accepted with SAMPLE")
	}

	const cached = "go test -json -vet=off -run=Ignored ./a/b"
	shell(t, cached)
	expectRun(t.Context(), t, []step{{name: "a", commands: commands(cached)}}, exitIncomplete, "test cache")

	steps := planner{}.steps(must(loadAreas(t.Context())))
	for only, want := range map[string]string{
		"one": "one/heavy one/race", "race": "one/race other/race", "fuzz, one/race": "one/race other/fuzz",
		"sql": "sql/ksql optional", "ksql": "sql/ksql", "one,typo": "", "one/fuzz": "",
	} {
		selected, err := selectSteps(steps, only)
		var names []string
		for _, s := range selected {
			names = append(names, s.name)
			if s.optional {
				names = append(names, "optional")
			}
		}
		if got := strings.Join(names, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("ONLY=%s selects %q, want %q: %v", only, got, want, err)
		}
	}
	write(t, ".ci/suites", "one ./...\ntwo ./ab\n")
	areas := must(loadAreas(t.Context()))
	if len(areas[0].packages) != 1 || len(areas[1].packages) != 1 {
		t.Errorf("a package is in two areas: %v", areas)
	}
	write(t, ".ci/suites", "one ./moved\n")
	if _, err := loadAreas(t.Context()); err == nil {
		t.Error("a pattern without packages is accepted")
	}
}

func TestPeersAreInstalledOnlyIfAStepNeedsThem(t *testing.T) {
	installed := step{noPeers: true, programs: []string{"git"}}
	missing := step{noPeers: true, programs: []string{"no-such-program"}}
	for name, c := range map[string]struct {
		steps []step
		first string
	}{
		"installed programs": {[]step{installed}, "build"},
		"missing program":    {[]step{missing}, "peers"},
		"ordinary step":      {[]step{installed, {}}, "peers"},
	} {
		first := preparations(c.steps)[0].name
		if first != c.first {
			t.Errorf("%s: the first step is %s, want %s", name, first, c.first)
		}
	}
}

func TestAccountsDoNotHideAResult(t *testing.T) {
	enterRepository(t)
	s := fake("a", `echo '{"Action":"run","Test":"TestA"}'
		echo '{"Action":"output","Test":"TestA","Output":"    a_test.go:1: no account"}'
		echo '{"Action":"skip","Test":"TestA"}'`)
	s.commands[0] = append(s.commands[0], "-json")
	for range 2 { // a resumed run lists the test again
		expectRun(t.Context(), t, []step{s}, exitPassed, `a +passed .*1 of 1 commands passed, optional tests not run: 1`,
			`account.*\n +a: +TestA: no account`)
	}
}

// The two concurrent steps can only end together, because one reads the other's pipe.
func TestLanes(t *testing.T) {
	enterRepository(t)
	shell(t, "mkfifo out/pipe; nice >out/priority")
	steps := []step{
		fake("waits", `[[ -e out/first && $(nice) = $(<out/priority) ]] && grep -x 19 out/pipe`),
		fake("computes", "nice >out/pipe"),
		fake("first", "touch out/first"),
	}
	steps[0].lane = waiting
	steps[1].lane = computing
	steps[0].limit = time.Minute
	steps[1].limit = time.Minute
	expectRun(t.Context(), t, steps, exitPassed)
}

func TestReportCombinesTheRunsOfASample(t *testing.T) {
	enterRepository(t)
	h := history{sample{name: "12345678"}, []string{"a", "b", "c"}}
	first := must(describeCommit(t.Context()))
	a, b := fake("a", "true"), fake("b", "grep 2 source")
	expectHistory(t.Context(), t, []step{a, b}, h, exitFailed, "the rest did not",
		"incomplete steps: make verify SAMPLE=12345678 ONLY=b\n", "no result: make verify SAMPLE=12345678 ONLY=c\n")
	shell(t, "echo 2 >source")
	expectHistory(t.Context(), t, []step{fake("c", ":")}, h, exitPassed, `b +FAILED +`+first+" ", `c +passed +`+first+`\+`, "ONLY=b\n")
	shell(t, commit)
	second := must(describeCommit(t.Context()))
	expectHistory(t.Context(), t, []step{b}, h, exitPassed, `a +passed +`+first+" ", `b +passed +`+second+" ")
	h.sample.name = "87654321"
	expectHistory(t.Context(), t, []step{b}, h, exitPassed, "no result: .* ONLY=a,c\n")
}
