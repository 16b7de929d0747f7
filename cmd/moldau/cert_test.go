//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Renewal never overwrites the CA's key, preserves the owner and mode of the file, and reports the
// actual validity.
func TestCertRenew(t *testing.T) {
	dir := t.TempDir()
	cert := func(args ...string) string {
		return invoke(nil, "", append([]string{"cert", "--dir", dir}, args...)...)
	}
	cert("init")
	if got := cert("renew", "ca-key"); !strings.Contains(got, "belongs to the certificate authority") {
		t.Errorf("renew ca-key: %s", got)
	}
	if got := cert("issue", "node"); !strings.Contains(got, "for 365 days") {
		t.Fatal(got)
	}
	file := filepath.Join(dir, "node.pem")
	if err := os.Chmod(file, 0o640); err != nil {
		t.Fatal(err)
	}
	_ = os.Chown(file, 54321, 54321) // succeeds only for root
	owner := ownerOf(t, file)
	if got := cert("renew", "node", "--days", "9999"); !strings.Contains(got, "for 3650 days") {
		t.Errorf("beyond the authority's end: %s", got)
	}
	info, err := os.Stat(file)
	if err != nil {
		t.Fatal(err)
	}
	if now := ownerOf(t, file); info.Mode().Perm() != 0o640 || now != owner {
		t.Errorf("mode %o and owner %d, want 640 and %d", info.Mode().Perm(), now, owner)
	}
}

func ownerOf(t *testing.T, file string) uint32 {
	t.Helper()
	var stat syscall.Stat_t
	if err := syscall.Stat(file, &stat); err != nil {
		t.Fatal(err)
	}
	return stat.Uid
}

func TestCertOutsideScope(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct{ line, want string }{
		{"init --domains example.com --networks 10.0.0.0/24", "is the CA certificate"},
		{"issue a --host a.example.com,10.0.0.1", "for 365 days"},
		{"issue john.doe", "for 365 days"},
		{"issue b --host example.net", "networks of the CA, which are example.com, 10.0.0.0/24"},
		{"issue 10.0.0.2 --host 10.0.0.2", "omit the dots"},
	} {
		got := invoke(nil, "", append([]string{"cert", "--dir", dir}, strings.Fields(step.line)...)...)
		if !strings.Contains(got, step.want) {
			t.Errorf("%s: %q is missing from:\n%s", step.line, step.want, got)
		}
	}
}
