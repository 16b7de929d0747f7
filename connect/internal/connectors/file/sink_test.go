package file_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/file"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func numberedLines(n int) []sdk.Record {
	var values []sdk.Data
	for i := range n {
		values = append(values, sdk.Data{Value: fmt.Sprint("line ", i)})
	}
	return sdktest.Records("t", values...)
}

// The file is replaced by something that cannot be written. One record names another directory.
func TestHostileFile(t *testing.T) {
	faults := map[string]func(name string) error{
		"directory":         func(name string) error { return os.Mkdir(name, 0o755) },
		"missing directory": func(name string) error { return os.Symlink(name+".missing/file", name) },
	}
	if _, err := os.Stat("/dev/full"); err == nil {
		faults["full disk"] = func(name string) error { return os.Symlink("/dev/full", name) }
	}
	for fault, inject := range faults {
		t.Run(fault, func(t *testing.T) {
			name := filepath.Join(t.TempDir(), "t")
			must := func(err error) {
				if err != nil {
					t.Fatal(err)
				}
			}
			records, kept := numberedLines(9), name
			records[4].Topic = "../t"
			sdktest.Trial{
				Connector: file.Sink(), Config: map[string]string{"file": filepath.Join(filepath.Dir(name), "${topic}")}, Records: records, Unwritable: []int64{4},
				Stored: func(r sdk.Record) bool {
					text, _ := os.ReadFile(kept)
					return strings.Contains(string(text), fmt.Sprintln(r.Value.Value))
				},
				Inject: func() { kept = name + ".1"; must(os.Rename(name, kept)); must(inject(name)) },
				Heal:   func() { must(os.Remove(name)); must(os.Rename(kept, name)); kept = name },
			}.Run(t)
		})
	}
}

// Records that follow the deletion of the file go to a new file.
func TestSinkFileDeleted(t *testing.T) {
	name := filepath.Join(t.TempDir(), "out")
	config, _ := sdk.NewConfig(file.Sink().Config, map[string]string{"file": name})
	task, _ := file.Sink().OpenSink(t.Context(), &sdk.Task{Config: config})
	defer task.Close()
	for _, r := range numberedLines(2) {
		_ = os.Remove(name) // fails the first time
		if err := task.Put(t.Context(), []sdk.Record{r}); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(name); string(text) != "line 1\n" {
		t.Errorf("got %q, %v", text, err)
	}
}

// A device cannot be synced, but accepts records.
func TestSinkToDevice(t *testing.T) {
	if err := sdktest.New(t, file.Sink(), map[string]string{"file": os.DevNull}).TryPut(numberedLines(1)); err != nil {
		t.Error(err)
	}
}

// A second task appends to the file while the first task is within a large batch.
func TestTasksShareFile(t *testing.T) {
	dir := t.TempDir()
	config := conntest.Config{"file": filepath.Join(dir, "${topic}")}
	second, task := conntest.OpenSink(t, file.Sink(), config), conntest.Task(file.Sink(), config)
	task.Reject = func(ctx context.Context, _ sdk.Record, _ error) error { return second.Put(ctx, numberedLines(1)) }
	first, err := file.Sink().OpenSink(t.Context(), task)
	conntest.Check(t, err)
	defer first.Close()
	records := numberedLines(10_000)
	records[0].Topic, records[9000].Topic = "..", ".."
	conntest.Check(t, first.Put(t.Context(), records))
	text, err := os.ReadFile(filepath.Join(dir, "t"))
	conntest.Check(t, err)
	if whole := regexp.MustCompile(`(?m)^line \d+$`).FindAll(text, -1); len(whole) != len(records) {
		t.Errorf("%d of %d lines are intact", len(whole), len(records))
	}
}
