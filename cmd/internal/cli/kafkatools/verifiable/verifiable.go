// Package verifiable implements the producer and the consumer that print each event as a line of
// JSON, for system tests.
package verifiable

import (
	"bytes"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// Tools returns the verifiable producer and consumer.
func Tools() []tool.Tool {
	const prefix = "org.apache.kafka.tools."
	return []tool.Tool{
		{Name: "kafka-verifiable-producer", Class: prefix + "VerifiableProducer", Summary: "Produce increasing integers, and print each result as JSON.", Run: runProducer},
		{Name: "kafka-verifiable-consumer", Class: prefix + "VerifiableConsumer", Summary: "Consume a topic, and print records, commits and rebalances as JSON.", Run: runConsumer},
	}
}

// parse parses the command line and returns the properties of the file. oldConfig is the old name of
// --command-config.
func parse(c *tool.Call, oldConfig string, list ...options.Option) (tool.Properties, error) {
	helpStatus := 1
	if len(c.Args) == 0 {
		c.Args, helpStatus = []string{"--help"}, 0
	}
	if err := c.Parse(options.Parser{
		Argparse: true, HelpStatus: helpStatus, Exclusive: []options.Group{{Names: []string{"bootstrap-server"}, Required: true}},
		Options: append(list, tool.BootstrapServer().Alias("broker-list"), options.Int("max-messages", "N", "number of records, or -1 for no limit").Default("-1"),
			tool.CommandConfig(), options.String(oldConfig, "FILE", "old name of --command-config")),
	}); err != nil {
		return nil, err
	}
	if c.Count(oldConfig, "command-config") == 2 {
		return nil, &options.Error{Argparse: true, Message: fmt.Sprintf("Options --%s and --command-config are mutually exclusive.", oldConfig)}
	}
	if c.Has(oldConfig) {
		c.Deprecated(oldConfig)
	}
	return clients.Load(c.String(oldConfig)+c.String("command-config"), nil)
}

// object is a JSON object as alternating names and values, which keeps their order.
type object []any

// MarshalJSON implements json.Marshaler.
func (o object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	for i, item := range o {
		b.WriteByte(",:"[i%2])
		if err := e.Encode(item); err != nil {
			return nil, err
		}
		b.Truncate(b.Len() - 1) // the encoder's newline
	}
	return append(append([]byte{'{'}, b.Bytes()[1:]...), '}'), nil
}

// events prints events. It is safe for concurrent use.
type events struct {
	call *tool.Call
	mu   sync.Mutex
}

func (e *events) print(name string, fields ...any) {
	line, err := append(object{"timestamp", time.Now().UnixMilli(), "name", name}, fields...).MarshalJSON()
	if err != nil {
		line = []byte("Bad data can't be written as json: " + err.Error())
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.call.Println(string(line))
}

// text returns a key or value for JSON.
func text(field []byte) any {
	if field == nil {
		return nil
	}
	return string(field)
}
