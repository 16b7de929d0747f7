package services

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/moldau/moldau/audit"
)

// auditPrefix starts a line of a child's standard output that holds an audit entry.
const auditPrefix = "audit "

// auditLog returns the function that records a service's audit entries, or nil. A child process
// without its own file sends them to its parent.
func (p *Process) auditLog(path string, logger *slog.Logger) (record func(audit.Entry), stop func(), err error) {
	if path != "" || !p.IsChild() {
		return p.OpenAudit(path, logger)
	}
	var mu sync.Mutex // the parent reads the pipe continuously, so a write does not wait
	return func(e audit.Entry) {
		line, _ := json.Marshal(e) // cannot fail for strings, numbers and booleans
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(p.Stdout, "%s%s\n", auditPrefix, line)
	}, func() {}, nil
}

// takeAudit reports whether a line of a child's output is an audit entry, and passes the entry to
// record unless record is nil.
func takeAudit(line string, record func(audit.Entry)) bool {
	text, ok := strings.CutPrefix(line, auditPrefix)
	var e audit.Entry
	if ok && record != nil && json.Unmarshal([]byte(text), &e) == nil {
		record(e)
	}
	return ok
}
