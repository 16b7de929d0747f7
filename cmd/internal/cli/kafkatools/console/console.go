// Package console implements the console producer and the console consumers, and Confluent's
// variants of them for Avro, Protobuf and JSON Schema.
package console

import (
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/serde/schema"
)

// variant is one of Confluent's schema types, or the zero value for Kafka's own tools.
type variant struct {
	kind schema.Type
	// script, class and title name the type in the script, in Java classes and in text.
	script, class, title string
}

func schemaVariants() []variant {
	return []variant{
		{schema.Avro, "avro-", "Avro", "Avro"},
		{schema.Protobuf, "protobuf-", "Protobuf", "Protobuf"},
		{schema.JSON, "json-schema-", "JsonSchema", "JSON Schema"},
	}
}

// Tools returns the console producers and consumers.
func Tools() []tool.Tool {
	const prefix = "org.apache.kafka.tools."
	tools := []tool.Tool{
		{Name: "kafka-console-producer", Class: prefix + "ConsoleProducer", Summary: "Produce records from the standard input.", Run: variant{}.produce},
		{Name: "kafka-console-consumer", Class: prefix + "consumer.ConsoleConsumer", Summary: "Print the records of topics.", Run: variant{}.consume},
		{Name: "kafka-console-share-consumer", Class: prefix + "consumer.ConsoleShareConsumer", Summary: "Print the records of a topic as a member of a share group.", Run: consumeShared},
	}
	for _, v := range schemaVariants() {
		tools = append(tools,
			tool.Tool{Name: "kafka-" + v.script + "console-producer", Summary: "Produce " + v.title + " records from lines of JSON.", Run: v.produce},
			tool.Tool{Name: "kafka-" + v.script + "console-consumer", Summary: "Print " + v.title + " records as lines of JSON.", Run: v.consume})
	}
	return tools
}

// renaming is an option that has an old name.
type renaming struct{ old, current string }

// option returns the old option.
func (r renaming) option(arg string) options.Option {
	return options.String(r.old, arg, "old name of --"+r.current).Repeated()
}

// values returns the values that were given under either name.
func (r renaming) values(c *tool.Call) []string {
	return append(c.Strings(r.old), c.Strings(r.current)...)
}

// value returns the value of an option that is given once.
func (r renaming) value(c *tool.Call) string { return c.String(r.old) + c.String(r.current) }

// notices prints Kafka's notice for each old name on the command line. Confluent's tools print none,
// because their documentation uses the old names.
func (v variant) notices(c *tool.Call, prefix string, list ...renaming) {
	for _, r := range list {
		if c.Has(r.old) && v.script == "" {
			c.Printf("%s --%s is deprecated and will be removed in a future version. Use --%s instead.\n", prefix, r.old, r.current)
		}
	}
}

// isTrue reports whether a property of a reader or formatter is true.
func isTrue(p tool.Properties, name string) bool {
	return strings.EqualFold(strings.TrimSpace(p[name]), "true")
}

// get returns a property, or fallback if it is not set.
func get(p tool.Properties, name, fallback string) string {
	if value, ok := p[name]; ok {
		return value
	}
	return fallback
}

// loadVerbatim is like clients.Load, but keeps the spaces of the values, which may be separators.
func loadVerbatim(file string, args []string) (tool.Properties, error) {
	p := tool.Properties{}
	if file != "" {
		list, err := tool.ReadProperties(file)
		if err == nil {
			err = clikit.CheckRegistryProperties(list)
		}
		if err != nil {
			return nil, err
		}
		for _, property := range list {
			p[property.Name] = property.Value
		}
	}
	for _, arg := range args {
		name, value, _ := strings.Cut(arg, "=")
		p[name] = value
	}
	return p, nil
}
