package quickstart

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/hosts"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// fragmentFiles holds, by page, a source file around the page's Go block that has no package clause.
var fragmentFiles = map[string]string{
	"embed-the-broker.md": `package fragment
import ("context"; "log/slog"; "github.com/moldau/moldau/broker/event")
%s
var _ event.Sink = logSink{}
`,
	"process-streams.md": `package fragment
import "github.com/moldau/moldau/streams"
type Order struct{}
func _(b *streams.Builder) {
%s}
`,
}

// exampleDirectories holds the programs to which the manual points.
var exampleDirectories = []string{"streams/examples", "sim/simtest/examples", "sql/examples"}

// TestReleasedGoExamples compiles the Go code in the user's manual of the latest release against this source tree, and
// runs it unchanged. The programs have fixed addresses, so they need their own network.
func TestReleasedGoExamples(t *testing.T) {
	peer.Heavy(t)
	hosts.RunPrepared(t, func() string { return buildReleasedExamples(t) }, func(_ *hosts.Network, programs string) {
		script, err := os.ReadFile("testdata/released-examples.md")
		if err != nil {
			t.Fatal(err)
		}
		flags := []string{"--listen", "127.0.0.1:9092", "--controller-listen", "127.0.0.1:9093"}
		flags = append(flags, node.SetFlags("group.initial.rebalance.delay.ms=0")...)
		n := node.Start(t, node.Options{Flags: flags, Listens: true})
		dir := t.TempDir()
		sql := node.Service(t, "sql", n.Kafka, "ksql.streams.state.dir="+filepath.Join(dir, "sql"))
		s := &session{dir: dir, env: []string{
			"PATH=" + programs + string(filepath.ListSeparator) + os.Getenv("PATH"), "HOME=" + dir,
			"PROGRAMS=" + programs, "MOLDAU_BROKERS=" + n.Kafka, "MOLDAU_SQL=" + sql,
		}}
		s.runPage(t, string(script))
	})
}

// buildReleasedExamples runs the examples' tests, and returns a directory with their programs and their SQL files.
func buildReleasedExamples(t *testing.T) string {
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	released := node.ReleasedSource(t, node.LatestRelease)
	programs := t.TempDir()
	err = os.CopyFS(filepath.Join(programs, "sql"), os.DirFS(filepath.Join(released, "sql/examples")))
	if err == nil {
		err = os.Symlink(node.Binary(t), filepath.Join(programs, "moldau"))
	}
	if err != nil {
		t.Fatal(err)
	}

	pages := pagesIn(t, released)
	completeFragments(t, pages)
	module := testGoBlocks(t, root, pages)
	mains, _ := filepath.Glob(filepath.Join(module, "*", "main")) // the pattern is valid
	for _, main := range mains {
		runGo(t, main, "build", "-ldflags=-w", "-o", filepath.Join(programs, filepath.Base(filepath.Dir(main))))
	}

	// These examples import each other, so they must keep their paths.
	overlay := "-overlay=" + writeOverlay(t, root, released)
	runGo(t, root, "test", overlay, "-vet=off", "./streams/examples/...")
	runGo(t, root, "test", overlay, "-vet=off", "-tags=synctests", "./sim/simtest/examples")
	runGo(t, root, "build", overlay, "-ldflags=-w", "-o", programs, "./streams/examples/...", "./sql/examples/generate")
	t.Run("udf", func(t *testing.T) {
		t.Setenv("GOOS", "wasip1")
		t.Setenv("GOARCH", "wasm")
		runGo(t, root, "build", overlay, "-buildmode=c-shared", "-ldflags=-s -w",
			"-o", filepath.Join(programs, "udf.wasm"), "./sql/examples/udf")
	})
	return programs
}

// completeFragments adds a complete file to each page for its Go block without a package clause.
func completeFragments(t *testing.T, pages map[string]string) {
	for name, text := range pages {
		for _, block := range codeBlock.FindAllStringSubmatch(text, -1) {
			if block[1] != "go" || packageClause.MatchString(block[3]) {
				continue
			}
			if fragmentFiles[name] == "" {
				t.Fatalf("%s has a Go fragment: add its file to fragmentFiles", name)
			}
			pages[name] += "\n```go\n" + fmt.Sprintf(fragmentFiles[name], block[3]) + "```\n"
		}
	}
}

// writeOverlay returns a file for the go command's -overlay flag, which replaces the examples with the released ones.
func writeOverlay(t *testing.T, root, released string) string {
	replace := map[string]string{}
	for _, tree := range []string{root, released} {
		for _, dir := range exampleDirectories {
			err := fs.WalkDir(os.DirFS(tree), dir, func(path string, _ fs.DirEntry, err error) error {
				if !strings.HasSuffix(path, ".go") {
					return err
				}
				replace[filepath.Join(root, path)] = "" // hides a file that the release does not have
				if tree == released {
					replace[filepath.Join(root, path)] = filepath.Join(released, path)
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	text, _ := json.Marshal(map[string]any{"Replace": replace}) // it has only strings
	path := filepath.Join(t.TempDir(), "overlay.json")
	writeFile(t, path, string(text))
	return path
}
