package icebergjvm

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
	"github.com/moldau/moldau/internal/testkit/peer"
)

//go:embed Engine.java
var source []byte

// Engine is a Java process that is connected to a REST catalog.
type Engine struct {
	commands io.Writer
	results  *bufio.Reader
}

// Start starts an engine that runs until the test ends.
func Start(t *testing.T, catalogURL string) *Engine {
	t.Helper()
	const jars = "/usr/local/lib/iceberg-catalog/"
	if found, _ := filepath.Glob(jars + "iceberg-data-*.jar"); found == nil { // the pattern is valid
		peer.Skip(t, "iceberg-catalog", "not installed")
	}
	path := filepath.Join(t.TempDir(), "Engine.java")
	check(t, os.WriteFile(path, source, 0o600))
	java := exec.CommandContext(t.Context(), jvm.Program(t), "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Dstdout.encoding=UTF-8", "-cp", jars+"*", path, catalogURL)
	java.Stderr = os.Stderr
	in, err := java.StdinPipe()
	check(t, err)
	out, err := java.StdoutPipe()
	check(t, err)
	check(t, java.Start())
	t.Cleanup(func() { _ = java.Wait() }) // the context has killed the process
	return &Engine{in, bufio.NewReader(out)}
}

// Run runs one of the commands that Engine.java lists, and returns the sorted lines of its result.
func (e *Engine) Run(t *testing.T, command string) []string {
	t.Helper()
	lines, err := e.Try(command)
	check(t, err)
	return lines
}

// Try is like Run, but returns an exception as an error.
func (e *Engine) Try(command string) (lines []string, err error) {
	if _, err := fmt.Fprintln(e.commands, command); err != nil {
		return nil, err
	}
	result, err := e.results.ReadBytes('\n')
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(result, &lines) != nil {
		return nil, fmt.Errorf("%s: %s", command, result)
	}
	slices.Sort(lines)
	return lines, nil
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
