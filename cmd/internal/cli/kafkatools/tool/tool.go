// Package tool is the runtime of Kafka's command-line tools: their streams, exit statuses, files and
// client properties.
package tool

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Version is the release of Apache Kafka whose tools these tools match. --version prints it.
const Version = "4.3.1"

// Tool is one of Kafka's command-line tools.
type Tool struct {
	// Name is the name of Kafka's script without ".sh", such as "kafka-topics".
	Name string
	// Class is the Java class that Kafka's script runs.
	Class string
	// Summary describes the tool in one sentence.
	Summary string
	// Run runs the tool. Main prints the error that it returns.
	Run func(*Call) error
}

// Call is one invocation of a tool.
type Call struct {
	// Values is the parsed command line. It is nil until Parse has been called.
	*options.Values

	Args     []string
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// Moldau runs a command line of the binary, such as "start", and returns its exit status.
	Moldau func(args ...string) int

	tool    Tool
	clients []*adminclient.Client
}

// Exit is an error that sets the exit status. The tool has already printed the reason.
type Exit int

func (e Exit) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// Main runs the tool and returns the exit status. The caller sets the arguments, the streams and the
// environment of c.
func (t Tool) Main(c Call) int {
	out := &output{Writer: c.Out}
	c.tool, c.Out = t, out
	err := t.Run(&c)
	for _, client := range c.clients {
		client.Close()
	}
	var status Exit
	var usage *options.Error
	switch err = cmp.Or(err, out.failure()); {
	case err == nil:
		return 0
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &usage) && usage.Argparse:
		c.Warnf("%s: error: %v\nRun '%[1]s --help' for the options.", t.Name, err)
	case usage != nil:
		c.Warnf("%v\nRun '%s --help' for the options.", err, t.Name)
	default:
		c.Warnf("%s", Sentence(err))
	}
	return 1
}

// Sentence returns the line that replaces a stack trace. It names the exception for an error from a
// broker, because scripts and users search for that name.
func Sentence(err error) string {
	if broker := (*adminclient.Error)(nil); errors.As(err, &broker) && broker.Error() == err.Error() {
		return java.Describe(broker)
	}
	return err.Error()
}

// Parse parses the arguments into c.Values. It handles --help and --version, for which it returns an
// Exit. As in Kafka, a jopt-simple tool prints its help to stderr and exits with status 1.
func (c *Call) Parse(p options.Parser) (err error) {
	p.Name, p.Summary = c.tool.Name, c.tool.Summary
	switch c.Values, err = p.Parse(c.Args); {
	case errors.Is(err, options.ErrVersion):
		c.Println(Version)
		return Exit(0)
	case errors.Is(err, options.ErrHelp) && p.Argparse:
		p.WriteHelp(c.Out, c.Command)
		return Exit(p.HelpStatus)
	case errors.Is(err, options.ErrHelp):
		p.WriteHelp(c.Err, "")
		return Exit(1)
	}
	return err
}

// Printf writes to the standard output. Main reports a failed write.
func (c *Call) Printf(format string, args ...any) { fmt.Fprintf(c.Out, format, args...) }

// Println writes a line to the standard output.
func (c *Call) Println(line string) { fmt.Fprintln(c.Out, line) }

// Warnf writes a line to the standard error.
func (c *Call) Warnf(format string, args ...any) { fmt.Fprintf(c.Err, format+"\n", args...) }

// Deprecated prints the notice for an old name of --command-config.
func (c *Call) Deprecated(option string) {
	c.Printf("Option --%s has been deprecated and will be removed in a future version. Use --command-config instead.\n", option)
}

// IsFinal reports whether err is nil or already determines what Main prints. A tool must return such
// an error unchanged.
func IsFinal(err error) bool {
	return err == nil || errors.As(err, new(Exit)) || errors.As(err, new(*options.Error))
}

// Report prints err to the standard output after a prefix, as several of Kafka's tools do, and
// returns Exit(1). If a broker returned the error, Report also names the exception on stderr.
func (c *Call) Report(prefix string, err error) error {
	if IsFinal(err) {
		return err
	}
	c.Println(prefix + err.Error())
	if broker := (*adminclient.Error)(nil); errors.As(err, &broker) {
		c.Warnf("ERROR %s", java.Describe(broker))
	}
	return Exit(1)
}

// output records the first error of a writer, so that a tool whose output was lost fails.
type output struct {
	io.Writer
	mu  sync.Mutex
	err error
}

func (o *output) Write(b []byte) (int, error) {
	n, err := o.Writer.Write(b)
	if err != nil {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.err = cmp.Or(o.err, err)
	}
	return n, err
}

// failure returns the first write error. A closed pipe, as with head -1, is not an error.
func (o *output) failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil || errors.Is(o.err, syscall.EPIPE) {
		return nil
	}
	return fmt.Errorf("cannot write the output: %w", admin.Cause(o.err))
}

// Failf returns an error with the wording of Kafka's tool, which is a sentence with a capital letter
// and punctuation.
func Failf(format string, args ...any) error { return fmt.Errorf(format, args...) }
