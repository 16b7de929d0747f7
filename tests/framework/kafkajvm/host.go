package kafkajvm

import (
	"bytes"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
)

// hostSource is the Java program that runs tools sequentially in one JVM. Its comment describes the
// request and response format.
//
//go:embed testdata/Host.java
var hostSource []byte

// A host is a JVM that runs tools sequentially. It exits when its parent process exits and closes
// its standard input.
type host struct {
	busy sync.Mutex
	in   io.WriteCloser
	out  io.Reader
	err  error
}

// toolsHost is the JVM that all tests of a package share. Starting a JVM takes longer than running
// most tools.
var toolsHost = sync.OnceValue(func() *host {
	dir, err := fetch("tools")
	if err != nil {
		return &host{err: err}
	}
	return startHost(jarsIn(dir))
})

// A toolResult is the output and exit status of a tool.
type toolResult struct {
	stdout, stderr string
	err            error
}

// run runs the main class in the shared JVM. It does nothing and returns false if that JVM is busy
// or unavailable.
func (j Jars) run(stdin, class string, args []string) (toolResult, bool) {
	if j.host == nil {
		return toolResult{}, false
	}
	h := j.host()
	if !h.busy.TryLock() {
		return toolResult{}, false
	}
	defer h.busy.Unlock()
	if h.err != nil {
		return toolResult{}, false
	}
	e, code, err := h.call(stdin, class, args)
	if err != nil {
		h.err = err
		return toolResult{err: fmt.Errorf("the shared JVM exited: %w", err)}, true
	}
	if code != 0 {
		e.err = fmt.Errorf("exit status %d", code)
	}
	return e, true
}

func startHost(j Jars) *host {
	source := filepath.Join(j.Jars, "Host.java")
	// Test packages run concurrently, so write the file atomically.
	if old, err := os.ReadFile(source); err != nil || !bytes.Equal(old, hostSource) {
		tmp, err := os.CreateTemp(j.Jars, "Host.*.tmp")
		if err != nil {
			return &host{err: err}
		}
		_, werr := tmp.Write(hostSource)
		if err := errors.Join(werr, tmp.Close(), os.Rename(tmp.Name(), source)); err != nil {
			return &host{err: err}
		}
	}
	cmd := j.Command(source)
	h := &host{}
	var ierr, oerr error
	h.in, ierr = cmd.StdinPipe()
	h.out, oerr = cmd.StdoutPipe()
	cmd.Stderr = os.Stderr
	h.err = errors.Join(ierr, oerr)
	if h.err == nil {
		h.err = cmd.Start()
	}
	return h
}

// call sends a request and waits for the response and the tool's exit code.
func (h *host) call(stdin, class string, args []string) (e toolResult, code int32, err error) {
	var b []byte
	text := func(s string) {
		b = binary.BigEndian.AppendUint32(b, uint32(len(s)))
		b = append(b, s...)
	}
	text(class)
	b = binary.BigEndian.AppendUint32(b, uint32(len(args)))
	for _, a := range args {
		text(a)
	}
	text(stdin)
	if _, err := h.in.Write(b); err != nil {
		return toolResult{}, 0, err
	}
	if err := binary.Read(h.out, binary.BigEndian, &code); err != nil {
		return toolResult{}, 0, err
	}
	for _, into := range []*string{&e.stdout, &e.stderr} {
		var n uint32
		if err := binary.Read(h.out, binary.BigEndian, &n); err != nil {
			return toolResult{}, 0, err
		}
		response := make([]byte, n)
		if _, err := io.ReadFull(h.out, response); err != nil {
			return toolResult{}, 0, err
		}
		*into = string(response)
	}
	return e, code, nil
}
