// Package conntest holds the helpers that the tests of several connectors share.
package conntest

import (
	"context"
	"crypto/rand"
	"log/slog"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/secure"
)

// Config is the configuration of a connector.
type Config map[string]string

// With returns a copy with more properties, which are separated by spaces.
func (c Config) With(properties string) Config {
	out := Config{}
	maps.Copy(out, c)
	for _, p := range strings.Fields(properties) {
		name, value, _ := strings.Cut(p, "=")
		out[name] = value
	}
	return out
}

// Check fails the test immediately if err is not nil.
func Check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// WantError checks that an error contains a text.
func WantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// WantProblem checks that the validation names a property and a remedy.
func WantProblem(t *testing.T, connector *sdk.Connector, c Config, key, text string) {
	t.Helper()
	config, wrong := sdk.NewConfig(connector.Config, c)
	if len(wrong) == 0 {
		wrong = connector.Check(t.Context(), config)
	}
	if len(wrong) != 1 || wrong[0].Key != key || !strings.Contains(wrong[0].Text, text) {
		t.Errorf("got %v, want %q for %s", wrong, text, key)
	}
}

// Task returns the context of a task that has no offsets and fails on any rejected record.
func Task(connector *sdk.Connector, c Config) *sdk.Task {
	config, _ := sdk.NewConfig(connector.Config, c)
	return &sdk.Task{
		Connector: "test", Config: config, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
		Sleep:  func(ctx context.Context, _ time.Duration) bool { return ctx.Err() == nil },
		Offset: func(map[string]any) map[string]any { return nil },
		Reject: func(_ context.Context, _ sdk.Record, reason error) error { return reason },
	}
}

// OpenSink starts a Task that runs until the test ends.
func OpenSink(t *testing.T, connector *sdk.Connector, c Config) sdk.SinkTask {
	t.Helper()
	task, err := connector.OpenSink(t.Context(), Task(connector, c))
	Check(t, err)
	t.Cleanup(func() { Check(t, task.Close()) })
	return task
}

// Schemaless returns records of one partition whose values have no schema.
func Schemaless(topic string, values ...any) []sdk.Record {
	data := make([]sdk.Data, len(values))
	for i, v := range values {
		data[i].Value = v
	}
	return sdktest.Records(topic, data...)
}

// Numbered returns records whose key and whose field id are their offset.
func Numbered(topic string, n int) []sdk.Record {
	records := Schemaless(topic, make([]any, n)...)
	for i := range records {
		records[i].Key.Value, records[i].Value.Value = int64(i), map[string]any{"id": int64(i)}
	}
	return records
}

// Text returns a random string of characters that protocols and paths treat specially.
func Text(r *mathrand.Rand) (text string) {
	for range r.IntN(6) {
		text += []string{"a", "Z", " ", "ž", "😀", "\r\n", "\"", "'", "\\", "{", "}", "$", "*", "/", "%", "=", "null", "\x00"}[r.IntN(18)]
	}
	return text
}

// Bytes returns fewer than limit random bytes. The result is never nil.
func Bytes(r *mathrand.Rand, limit int) []byte {
	b := make([]byte, r.IntN(limit))
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// File writes a temporary file and returns its path.
func File(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	Check(t, os.WriteFile(path, content, 0o600))
	return path
}

// Certificates returns the PEM files of a new CA, and of a key with a certificate for 127.0.0.1.
func Certificates(t *testing.T) (ca, pair string) {
	t.Helper()
	authority, err := secure.NewAuthority(rand.Reader, "ca", time.Now(), time.Hour)
	Check(t, err)
	issued, err := authority.Issue(rand.Reader, "test", []string{"127.0.0.1"}, time.Now(), time.Hour)
	Check(t, err)
	return File(t, authority.Certificate()), File(t, issued)
}
