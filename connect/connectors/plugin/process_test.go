//go:build unix

package plugin

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// prologue starts a child, completes the open request and reads the next request. All processes of
// the plugin hold the FIFO "alive" open.
const prologue = `exec 9>alive
sleep 600 &
read -r request; echo '{"id":1,"result":{}}'
read -r request
`

// script returns a plugin that runs a shell script after the prologue. The test fails if a process
// of the plugin survives it.
func script(t *testing.T, kind sdk.Kind, text string, config map[string]string) *sdktest.Bench {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "script"), prologue+text+"\n")
	writeFile(t, filepath.Join(dir, manifestName), fmt.Sprintf(`{"protocol":1,"name":"p","kind":%q,"command":["sh","script"],"config":[{"name":"pin","type":"password"}]}`, kind))
	if err := syscall.Mkfifo(filepath.Join(dir, "alive"), 0o600); err != nil {
		t.Fatal(err)
	}
	gone := make(chan error, 1)
	go func() {
		_, err := os.ReadFile(filepath.Join(dir, "alive"))
		gone <- err
	}()
	t.Cleanup(func() {
		select {
		case err := <-gone:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Error("a process of the plugin is still running")
		}
	})
	return sdktest.New(t, must(Load(dir)), config)
}

func TestFaultySource(t *testing.T) {
	records := func(text string) string { return `echo '{"id":2,"result":{"records":[` + text + `]}}'; wait` }
	for name, c := range map[string]struct{ script, want string }{
		"exit":            {"echo the pin is 12345678 >&2; exit 3", "(exit status 3)\nIts standard error ends with:\nthe pin is ****"},
		"signal":          {"kill -s KILL $$", "(signal: killed)"},
		"hang":            {"trap '' TERM; wait", "did not respond to poll within 50ms"},
		"hang and log":    {"yes >&2", "did not respond to poll within 50ms"},
		"garbage":         {"echo pin 12345678; wait", `the line starts with "pin ****`},
		"binary":          {`printf '\377\n'; wait`, "not valid UTF-8"},
		"many lines":      {"yes", "invalid response to poll"},
		"endless line":    {"cat /dev/zero", "a line of more than 16 MiB"},
		"many records":    {`echo "{\"id\":2,\"result\":{\"records\":[$(yes '{"topic":"t"},' | head -n 10000 | tr -d '\n'){}]}}"; wait`, "at most 10000 records"},
		"wrong id":        {`yes '{"id":1,"result":{}}'`, "the id is 1"},
		"no result":       {`echo '{"id":2}'; wait`, `either "result" or "error"`},
		"misplaced skip":  {`echo '{"id":2,"error":{"kind":"skip","index":0}}'; wait`, "only valid for put"},
		"misspelled":      {records(`{"topic":"t","valeu":null}`), `unknown field "valeu"`},
		"no topic":        {records(`{"source_partition":{},"value":{"schema":null,"payload":1}}`), `"topic" is missing`},
		"dangling offset": {records(`{"topic":"t","source_offset":{}}`), `requires "source_partition"`},
	} {
		t.Run(name, func(t *testing.T) {
			config := map[string]string{"pin": "12345678", timeoutKey: "120000"}
			if strings.HasPrefix(name, "hang") {
				config[timeoutKey] = "50"
			}
			s := script(t, sdk.Source, c.script, config).Open()
			defer s.Close()
			_, err := s.Task.Poll(t.Context())
			if !strings.Contains(fmt.Sprint(err), c.want) || sdk.IsRetriable(err) {
				t.Errorf("got %v, want a permanent error with %q", err, c.want)
			}
			if s.Task.Commit(t.Context(), nil) == nil {
				t.Error("a call succeeded after the failure")
			}
		})
	}
}

func TestFaultySink(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"exit with a buffer": {`echo '{"id":2,"result":{}}'`, "exited before it responded to flush"},
		"invalid index":      {`echo '{"id":2,"error":{"kind":"reject","index":3}}'; wait`, "index 3 of a put with 3 records"},
	} {
		t.Run(name, func(t *testing.T) {
			b := script(t, sdk.Sink, c.script, nil)
			if err := b.TryPut(sdktest.Records("t", sdktest.Changing(3)...)); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// A sink that does not read its input cannot block the worker's write.
func TestSinkDoesNotRead(t *testing.T) {
	b := script(t, sdk.Sink, `echo '{"id":2,"result":{}}'; wait`, map[string]string{timeoutKey: "50"})
	large := sdk.Data{Value: strings.Repeat("x", putBytes)}
	if err := b.TryPut(sdktest.Records("t", large, large)); !strings.Contains(fmt.Sprint(err), "did not respond to put") {
		t.Error(err)
	}
}

func TestPartialPut(t *testing.T) {
	b := script(t, sdk.Sink, `echo '{"id":2,"error":{"kind":"retriable","message":"busy","index":2}}'; read -r request`, nil)
	if err := b.TryPut(sdktest.Records("t", sdktest.Changing(3)...)); !sdk.IsRetriable(err) || sdk.Written(err) != 2 {
		t.Errorf("got %v after %d records", err, sdk.Written(err))
	}
}

// After a fatal error, the plugin's flush would succeed without the records that it has discarded.
func TestNoFlushAfterFatalPut(t *testing.T) {
	b := script(t, sdk.Sink, `echo '{"id":2,"error":{"kind":"fatal","message":"down","index":2}}'; read -r request; echo '{"id":3,"result":{}}'`, nil)
	task := conntest.OpenSink(t, b.Connector, b.Config)
	if err := task.Put(t.Context(), sdktest.Records("t", sdktest.Changing(3)...)); err == nil {
		t.Fatal("Put succeeded")
	}
	if _, err := task.Flush(t.Context()); !strings.Contains(fmt.Sprint(err), "down") {
		t.Errorf("Flush returned %v", err)
	}
}

func TestStopWhileHanging(t *testing.T) {
	s := script(t, sdk.Source, "wait", map[string]string{timeoutKey: "3600000"}).Open()
	defer s.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.Task.Poll(ctx); !strings.Contains(fmt.Sprint(err), "was killed") {
		t.Error(err)
	}
}

func TestCloseKills(t *testing.T) { script(t, sdk.Source, "wait", nil).Open().Close() }

func TestLogLimit(t *testing.T) {
	var out strings.Builder
	l := newStderrLog(slog.New(slog.NewTextHandler(&out, nil)), nil)
	l.copyFrom(strings.NewReader(strings.Repeat("x", 3*floodBytes) + strings.Repeat("\nline", 1000) + "\nlast"))
	if lines := strings.Count(out.String(), "\n"); lines != logLinesMax+1 || out.Len() > 2*floodBytes || !strings.HasSuffix(l.tail(), "line\nlast") {
		t.Errorf("logged %d lines with %d bytes, and the tail is %q", lines, out.Len(), l.tail())
	}
}

func TestManifest(t *testing.T) {
	const valid = `{"protocol":1,"name":"p","kind":"sink","command":["./missing"]`
	for text, want := range map[string]string{
		"\ufeff" + valid + "}\r\n":                          `correct "command"`,
		valid:                                               "not a valid JSON object",
		`{"protocol":2,"future":true}`:                      "protocol version 2 is not supported",
		valid + `,"comand":[]}`:                             `unknown field "comand"`,
		valid + `,"name":"a b"}`:                            `invalid value "a b" for "name"`,
		valid + `,"kind":"both"}`:                           "must be source or sink",
		valid + `,"command":[]}`:                            "must list the executable",
		valid + `,"config":[{"name":"a"},{"name":"a"}]}`:    "defined twice",
		valid + `,"config":[{"name":"a","type":"secret"}]}`: `invalid type "secret"`,
		valid + `,"config":[{"name":"a","type":"int","min":1,"default":"0"}]}`: "invalid default",
	} {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, manifestName), text)
		c, err := Load(dir)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.Check(t.Context(), nil))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
