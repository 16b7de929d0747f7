package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestInputIsCheckedBeforeConnecting gives each command a second mistake, or only one, so that none connects.
func TestInputIsCheckedBeforeConnecting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("security.protocol=SASL_SSL\nsasl.jaas.config=x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"txn find-hanging --older 1w --timeout 1d12h --format x": "for --format",
		"topic list --timeout 6M":                                "must be a duration",
		"topic list --command-config " + file:                    file + ":2: invalid sasl.jaas.config",
	} {
		var out strings.Builder
		args := append(strings.Fields(line), "--brokers=127.0.0.1:1")
		run(args, strings.NewReader(""), &out, &out, func(string) string { return "" })
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s: got %s, want %s", line, out.String(), want)
		}
	}
}
