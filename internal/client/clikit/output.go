package clikit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"text/tabwriter"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/internal/client/admin"
)

// output wraps the standard output and records the first write error. A command
// whose output was lost fails even if it ignores the error.
type output struct {
	io.Writer
	mu  sync.Mutex
	err error
}

// outputError is a failure to write to the standard output.
type outputError struct{ cause error }

func (e outputError) Error() string { return "write the output: " + e.cause.Error() }
func (e outputError) Unwrap() error { return e.cause }

// Explained implements admin.ExplainedError.
func (outputError) Explained() {}

func (o *output) Write(b []byte) (int, error) {
	n, err := o.Writer.Write(b)
	if err != nil {
		err = outputError{admin.Cause(err)}
		o.mu.Lock()
		o.err = cmp.Or(o.err, err)
		o.mu.Unlock()
	}
	return n, err
}

// failure returns the first write error. A closed pipe, as with head -1, is not an error.
func (o *output) failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if errors.Is(o.err, syscall.EPIPE) {
		return nil
	}
	return o.err
}

// outputFile returns the standard output if it is a file.
func (a *App) outputFile() (*os.File, bool) {
	w := a.Out
	if o, ok := w.(*output); ok {
		w = o.Writer
	}
	file, ok := w.(*os.File)
	return file, ok
}

// OutputIsTerminal reports whether the standard output is a character device.
func (a *App) OutputIsTerminal() bool {
	file, ok := a.outputFile()
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

// OutputClosed reports whether the standard output is a pipe without a reader. A
// write would detect this too, but a command may have nothing to write for a long time.
func (a *App) OutputClosed() bool {
	file, ok := a.outputFile()
	if !ok {
		return false
	}
	conn, err := file.SyscallConn()
	if err != nil {
		return false
	}
	closed := false
	err = conn.Control(func(fd uintptr) {
		polled := []unix.PollFd{{Fd: int32(fd)}}
		n, err := unix.Poll(polled, 0)
		closed = err == nil && n > 0 && polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
	})
	return err == nil && closed
}

// JSON reports whether the user selected --format json.
func (a *App) JSON() bool { return a.Format == "json" }

// Printlnf prints a formatted line to the standard output.
func (a *App) Printlnf(format string, args ...any) { fmt.Fprintf(a.Out, format+"\n", args...) }

// Table prints rows in aligned columns. An empty cell is printed as "-".
func (a *App) Table(headings []string, rows [][]string) error {
	w := tabwriter.NewWriter(a.Out, 0, 8, 2, ' ', 0)
	for _, row := range append([][]string{headings}, rows...) {
		cells := make([]string, len(row))
		for i, c := range row {
			cells[i] = Printable(cmp.Or(c, "-"))
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	return w.Flush()
}

// PrintJSON prints a value as indented JSON.
func (a *App) PrintJSON(v any) error {
	e := json.NewEncoder(a.Out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// Print prints the result of an operation: v with --format json, and otherwise
// whatever text prints. The argument err is the operation's error. After a
// partial failure, Print prints the result and then returns err. After any other
// failure, it only returns err.
func (a *App) Print(v any, err error, text func() error) error {
	switch {
	case err != nil && !admin.IsPartial(err):
		return err
	case a.JSON():
		return cmp.Or(a.PrintJSON(v), err)
	}
	return cmp.Or(text(), err)
}

// PrintNames is like Print for an operation that returns the names of the
// affected resources. It prints each name after the given action.
func (a *App) PrintNames(action string, names []string, err error) error {
	return a.Print(names, err, func() error {
		for _, name := range names {
			a.Printlnf("%s %s", action, name)
		}
		return nil
	})
}

// WriteJSONLine writes a value as one line of JSON.
func WriteJSONLine(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
