package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/pflag"

	"github.com/moldau/moldau/internal/client/clikit"
)

// clusterFlags holds the flags that "test-broker" and "sim serve" have in common.
type clusterFlags struct {
	topics, properties      []string
	registry, exitWithStdin bool
}

func (c *clusterFlags) register(f *pflag.FlagSet) {
	f.StringArrayVar(&c.topics, "topic", nil, "topic to create, as name or name:partitions (repeatable)")
	f.StringArrayVar(&c.properties, "set", nil, "set a broker property, as name=value (repeatable)")
	f.BoolVar(&c.registry, "registry", false, "also run a Schema Registry")
	f.BoolVar(&c.exitWithStdin, "exit-with-stdin", false,
		"exit when the standard input closes, as a pipe does when the parent process ends")
}

// parse returns the topics with their numbers of partitions, and the broker properties.
func (c *clusterFlags) parse() (topics map[string]int, properties map[string]string, err error) {
	topics = map[string]int{}
	for _, text := range c.topics {
		name, count, found := strings.Cut(text, ":")
		if !found {
			count = "1"
		}
		partitions, err := strconv.Atoi(count)
		if err != nil || partitions < 1 {
			return nil, nil, clikit.Usagef("invalid value %q for --topic: must be name or name:partitions", text)
		}
		topics[name] = partitions
	}
	properties = map[string]string{}
	for _, text := range c.properties {
		name, value, found := strings.Cut(text, "=")
		if !found || name == "" {
			return nil, nil, clikit.Usagef("invalid value %q for --set: must be name=value", text)
		}
		properties[name] = value
	}
	return topics, properties, nil
}

// lifetime returns a context that ends at a signal, and with --exit-with-stdin at the end of the standard input.
func (c *clusterFlags) lifetime(a *clikit.App) (context.Context, context.CancelFunc) {
	ctx, stop := clikit.Interruptible()
	if !c.exitWithStdin {
		return ctx, stop
	}
	ctx, cancel := context.WithCancel(ctx) // a signal that follows must not kill the process
	go func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, a.In) // an error also ends the input
	}()
	return ctx, stop
}

// startGrace is the time that a start may take after the command was told to stop.
const startGrace = 5 * time.Second

// unlessStopped returns the result of start. It abandons a start that outlasts ctx by startGrace, and the
// command must then exit.
func unlessStopped[T any](ctx context.Context, start func() (*T, error)) (*T, error) {
	var started *T
	done := make(chan error, 1)
	go func() {
		var err error
		started, err = start()
		done <- err
	}()
	abandoned := make(chan struct{})
	defer context.AfterFunc(ctx, func() { time.AfterFunc(startGrace, func() { close(abandoned) }) })()
	select {
	case err := <-done:
		return started, err
	case <-abandoned:
		return nil, errors.New("stopped before the cluster was ready")
	}
}

// logTo returns a function that writes lines to w. It may be called concurrently.
func logTo(w io.Writer) func(format string, args ...any) {
	var mu sync.Mutex
	return func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintf(w, format+"\n", args...)
	}
}

// addresses tells a test where its cluster listens.
type addresses struct {
	Kafka    string `json:"kafka"`
	HTTP     string `json:"http,omitempty"`
	Registry string `json:"registry,omitempty"`
}

func (at addresses) json() []byte {
	line, _ := json.Marshal(at) // it has only strings
	return line
}

func (at addresses) readyLine() string {
	line := fmt.Sprintf("ready kafka=%s http=%s", at.Kafka, at.HTTP)
	if at.Registry != "" {
		line += " registry=" + at.Registry
	}
	return line
}

func (at addresses) variables() []string {
	variables := []string{"MOLDAU_BROKERS=" + at.Kafka, "MOLDAU_SIM=" + at.HTTP}
	if at.Registry != "" {
		variables = append(variables, "MOLDAU_REGISTRY="+at.Registry)
	}
	return variables
}
