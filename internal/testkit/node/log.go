package node

import (
	"bytes"
	"strings"
	"sync"
)

const (
	// logBytesMax limits the retained tail of a node's log. At least half of this size is retained.
	logBytesMax = 256 << 10
	// A failed test prints tailLinesMax lines of at most tailLineBytesMax bytes, so that a
	// truncated CI log still shows the cause.
	tailLinesMax     = 40
	tailLineBytesMax = 160
)

// logBuffer retains the tail of a log.
type logBuffer struct {
	mu    sync.Mutex
	buf   bytes.Buffer
	once  sync.Once
	began chan struct{} // closed on the first write
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.once.Do(func() { close(l.began) })
	if over := l.buf.Len() + len(p) - logBytesMax; over > 0 {
		l.buf.Next(max(over, logBytesMax/2))
	}
	return l.buf.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// tail returns the last lines, truncated.
func (l *logBuffer) tail() string {
	lines := strings.Split(strings.TrimSuffix(l.String(), "\n"), "\n")
	lines = lines[max(0, len(lines)-tailLinesMax):]
	for i, line := range lines {
		if len(line) > tailLineBytesMax {
			lines[i] = line[:tailLineBytesMax] + "..."
		}
	}
	return strings.Join(lines, "\n")
}
