package main

import (
	"bytes"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/moldau/moldau/internal/client/clikit"
)

// fullDisk is an output on which every write fails.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) {
	return 0, &os.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}
}

// Every command fails if its output cannot be written.
func TestOutputThatCannotBeWritten(t *testing.T) {
	fake := fakeCluster(t, 1)
	brokers := func(name string) string { return map[string]string{"MOLDAU_BROKERS": fake.ListenAddrs()[0]}[name] }
	for _, line := range []string{
		"version", "version --format json", "--help", "help topic", "topic", "completion bash", "topic create new", "topic list", "topic list --format json",
		"topic describe t", "topic alter t -p 2", "topic elect t", "topic delete new", "produce t --format json", "consume t -n 1", "group list", "config describe topic t",
		"config alter topic t -c retention.ms=7", "cluster status", "cluster nodes",
	} {
		var errs bytes.Buffer
		status := run(strings.Fields(line), strings.NewReader("a\n"), fullDisk{}, &errs, brokers)
		if status != clikit.ExitFail || !strings.HasSuffix(errs.String(), "write the output: no space left on device\n") {
			t.Errorf("%s: exit %d, %s", line, status, errs.String())
		}
	}
}
