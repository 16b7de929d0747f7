package icebergpy

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// Python is an interpreter that has both readers.
type Python struct {
	t       *testing.T
	program string
}

// Find returns the interpreter, or skips the test.
func Find(t *testing.T) Python {
	t.Helper()
	return Python{t, peer.Program(t, "/usr/local/lib/pyiceberg/bin/python")}
}

// Run returns the output of a script, which must succeed.
func (p Python) Run(script string, args ...string) string {
	p.t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(p.t.Context(), p.program, append([]string{"-c", script}, args...)...)
	cmd.Env = []string{"HOME=" + p.t.TempDir(), "AWS_EC2_METADATA_DISABLED=true"}
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%v\n%s", err, &errs)
	}
	return strings.TrimSpace(string(out))
}

// DuckDB runs SQL statements, and returns the rows of the last one as a Python list.
func (p Python) DuckDB(statements string) string {
	p.t.Helper()
	return p.Run(`import duckdb, glob, importlib, sys
db = duckdb.connect(config={"autoinstall_known_extensions": False})
for name in "httpfs", "avro", "iceberg":
    directory = importlib.import_module("duckdb_extension_" + name).__path__[0]
    db.execute("LOAD '%s'" % glob.glob(directory + "/**/*.duckdb_extension", recursive=True)[0])
print(db.execute(sys.argv[1]).fetchall())`, statements)
}
