package main

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

const howToPage = "docs/simulation-howto.md"

// howToBlock matches a code block, and the line before it if that names a file.
var howToBlock = regexp.MustCompile("(?ms)^(?:(?:Create|Change) `([^`\n]+)`:\n\n)?```(\\w+)\n(.*?)^```$")

// howTo holds the instructions of the page.
type howTo struct {
	files    map[string]string // the new contents, by path
	commands []string
}

func readHowTo(t *testing.T) howTo {
	t.Helper()
	h := howTo{files: map[string]string{}}
	for _, block := range howToBlock.FindAllStringSubmatch(readSource(t, howToPage), -1) {
		path, language, text := block[1], block[2], block[3]
		switch {
		case language == "sh":
			h.commands = append(h.commands, strings.Split(strings.TrimSpace(text), "\n")...)
		case path == "":
			t.Fatalf("this block does not follow a line that names its file:\n%s", text)
		case language == "diff":
			h.files[path] = applyDiff(t, readSource(t, path), text)
		default:
			_, err := os.Stat(filepath.Join(root, path))
			if !errors.Is(err, fs.ErrNotExist) {
				t.Fatalf("the page creates %s, which exists", path)
			}
			h.files[path] = text
		}
	}
	return h
}

func readSource(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, path))
	must(t, err)
	return string(text)
}

func applyDiff(t *testing.T, source, diff string) string {
	t.Helper()
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	if strings.Count(source, before) != 1 {
		t.Fatalf("this change does not match exactly once:\n%s", diff)
	}
	return strings.Replace(source, before, after, 1)
}

func TestHowToApplies(t *testing.T) {
	h := readHowTo(t)
	if len(h.files) == 0 || len(h.commands) == 0 {
		t.Errorf("the page has %d files and %d commands", len(h.files), len(h.commands))
	}
}

// TestHowToRuns makes the page's changes in a copy of the repository, and runs its commands there.
func TestHowToRuns(t *testing.T) {
	peer.Heavy(t)
	nativeEngine(t)
	h := readHowTo(t)
	dir := t.TempDir()
	tracked := runIn(t, root, "git ls-files -z")
	for path := range strings.SplitSeq(strings.TrimSuffix(tracked, "\x00"), "\x00") {
		writeFile(t, dir, path, readSource(t, path))
	}
	for path, text := range h.files {
		writeFile(t, dir, path, text)
	}
	var output string
	for _, command := range h.commands {
		output += runIn(t, dir, command)
	}
	t.Log(output)
	for _, want := range []string{
		`(?m)^faults +stutter$`,
		`(?m)^checks .*log-start$`,
		`(?m)^seed=1 scenario=cluster .* faults=[1-9].* verdict=ok$`,
		`(?m)^seed=4 scenario=failover-while-stuttering .* acked=[1-9].* verdict=ok$`,
	} {
		if !regexp.MustCompile(want).MatchString(output) {
			t.Errorf("no line matches %s", want)
		}
	}
	golden := runIn(t, dir, "cat linearizability/testdata/goldens/logstart.txt")
	wantTexts(t, golden, "starts at 3, above its high watermark")
}

// runIn returns the output of a command that must succeed.
func runIn(t *testing.T, dir, command string) string {
	t.Helper()
	args := strings.Fields(command)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command, err, output)
	}
	return string(output)
}
