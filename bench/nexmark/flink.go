package nexmark

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/moldau/moldau/bench/proc"
)

// flink is one JVM that runs all jobs, one after another.
type flink struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Reader
	broker string
}

func (c Config) startFlink(ctx context.Context) (*flink, error) {
	command := c.Flink.Program(c.FlinkSource, c.Broker.Addr)
	f := &flink{cmd: exec.CommandContext(ctx, command[0], command[1:]...), broker: c.Broker.Addr}
	// These options follow those of Program. The compiler threads must not exit, because cpu reads their times.
	f.cmd.Env = append(os.Environ(), "_JAVA_OPTIONS=-Xms4g -Xmx4g -XX:+AlwaysPreTouch -XX:+UseParallelGC -XX:-UseDynamicNumberOfCompilerThreads -Dorg.slf4j.simpleLogger.defaultLogLevel=error -Djava.io.tmpdir="+c.Data)
	f.cmd.Stderr = os.Stderr
	out, outErr := f.cmd.StdoutPipe()
	in, inErr := f.cmd.StdinPipe()
	if err := errors.Join(outErr, inErr); err != nil {
		return nil, err
	}
	f.in, f.out = in, bufio.NewReader(out)
	return f, f.cmd.Start()
}

func (f *flink) stop() error { return errors.Join(f.in.Close(), f.cmd.Wait()) }

func (f *flink) run(_ context.Context, query int, input, output string) error {
	sources, queries := parse(flinkScript)
	sources = strings.NewReplacer("$input", input, "$broker", f.broker).Replace(sources)
	return f.request(output + "\t" + queries[query].key + "\t" + sources + queries[query].text)
}

// request sends a line to Flink.java, and waits for the answer.
func (f *flink) request(text string) error {
	if _, err := fmt.Fprintln(f.in, text); err != nil {
		return err
	}
	line, err := f.out.ReadString('\n')
	if err == nil && line != "ok\n" {
		err = errors.New(strings.TrimSpace(line))
	}
	return err
}

// clean collects the garbage, so that the next job does not pay for it.
func (f *flink) clean(context.Context) error { return f.request("") }

// cpu excludes the JIT compilers and the main thread, which plans the query. A long job would amortize
// their work, and its variation would hide the cost of a cheap query.
func (f *flink) cpu() (time.Duration, error) {
	return proc.Real().WithoutCompilers(f.cmd.Process.Pid)
}
