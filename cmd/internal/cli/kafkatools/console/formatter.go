package console

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/serde"
)

// A formatter appends the text of a record.
type formatter func(out []byte, r *kgo.Record) ([]byte, error)

var formatterProperty = renaming{"property", "formatter-property"}

func formatterOptions() []options.Option {
	return []options.Option{
		options.String("formatter", "CLASS", "Kafka's or Confluent's class that prints the records"),
		options.String("formatter-property", "NAME=VALUE", "a property of the formatter, such as print.key, print.timestamp or key.separator").Repeated(),
		options.String("formatter-config", "FILE", "properties of the formatter"),
		options.String("key-deserializer", "CLASS", "Kafka's or Confluent's class that converts keys"),
		options.String("value-deserializer", "CLASS", "Kafka's or Confluent's class that converts values"),
		formatterProperty.option("NAME=VALUE"),
	}
}

func (v variant) newFormatter(c *tool.Call) (formatter, error) {
	if c.Count(formatterProperty.old, formatterProperty.current) == 2 {
		return nil, options.Errorf("Options --property and --formatter-property cannot be specified together.")
	}
	v.notices(c, "Option", formatterProperty)
	var args []string
	for _, field := range []string{"key", "value"} {
		if class := c.String(field + "-deserializer"); class != "" {
			args = append(args, field+".deserializer="+class)
		}
	}
	p, err := loadVerbatim(c.String("formatter-config"), append(args, formatterProperty.values(c)...))
	if err != nil {
		return nil, err
	}
	if legacy := legacyFormatter(c.String("formatter")); legacy != nil {
		return legacy, nil
	}
	class := clients.ClassName(c.String("formatter"))
	switch topic, types := coordinatorRecords(class); {
	case topic != "":
		return newCoordinatorFormatter(topic, types)
	case class == "NoOpMessageFormatter":
		return func(out []byte, _ *kgo.Record) ([]byte, error) { return out, nil }, nil
	case class == "" && v.script != "" || variantOf(class, "", "MessageFormatter").script != "":
		return newSchemaFormatter(p)
	case class == "" || class == "DefaultMessageFormatter" || class == "LoggingMessageFormatter":
		return newDefaultFormatter(p, verbatim)
	}
	return nil, options.Errorf("the formatter %s is not supported, because it requires Java code", c.String("formatter"))
}

// newSchemaFormatter returns the equivalent of Confluent's formatters.
func newSchemaFormatter(p tool.Properties) (formatter, error) {
	r, err := openRegistry(p)
	if err != nil {
		return nil, err
	}
	delete(p, "value.deserializer")
	if !isTrue(p, "print.schema.ids") {
		return newDefaultFormatter(p, r.decode)
	}
	separator := get(p, "schema.id.separator", "\t")
	return newDefaultFormatter(p, func(data, header []byte) ([]byte, error) {
		text, err := r.decode(data, header)
		id, _, _ := serde.Split(data, header) // decode reports the error
		return fmt.Append(text, separator, id), err
	})
}

// newDefaultFormatter returns a formatter that prints the columns that the properties select.
// fallback converts keys and values for which the properties name no deserializer.
func newDefaultFormatter(p tool.Properties, fallback decoder) (formatter, error) {
	key, keyErr := deserializer(p, "key.deserializer", fallback)
	value, valueErr := deserializer(p, "value.deserializer", fallback)
	header, headerErr := deserializer(p, "headers.deserializer", verbatim)
	if err := cmp.Or(keyErr, valueErr, headerErr); err != nil {
		return nil, err
	}
	null, headersSeparator := get(p, "null.literal", "null"), get(p, "headers.separator", ",")
	field := func(out []byte, decode decoder, data, id []byte) ([]byte, error) {
		if data == nil {
			return append(out, null...), nil
		}
		text, err := decode(data, id)
		return append(out, text...), err
	}
	var columns []formatter
	add := func(name string, f formatter) {
		if isTrue(p, "print."+name) {
			columns = append(columns, f)
		}
	}
	for _, name := range []string{"timestamp", "partition", "offset", "delivery", "epoch"} {
		add(name, func(out []byte, r *kgo.Record) ([]byte, error) { return append(out, attribute(name, r)...), nil })
	}
	add("headers", func(out []byte, r *kgo.Record) (_ []byte, err error) {
		if len(r.Headers) == 0 {
			return append(out, "NO_HEADERS"...), nil
		}
		for i := 0; i < len(r.Headers) && err == nil; i++ {
			if i > 0 {
				out = append(out, headersSeparator...)
			}
			out, err = field(append(append(out, r.Headers[i].Key...), ':'), header, r.Headers[i].Value, nil)
		}
		return out, err
	})
	add("key", func(out []byte, r *kgo.Record) ([]byte, error) {
		return field(out, key, r.Key, headerOf(r, serde.KeyHeader))
	})
	clients.SetDefault(p, "print.value", "true")
	add("value", func(out []byte, r *kgo.Record) ([]byte, error) {
		return field(out, value, r.Value, headerOf(r, serde.ValueHeader))
	})
	return joinColumns(columns, get(p, "key.separator", "\t"), get(p, "line.separator", "\n")), nil
}

func joinColumns(columns []formatter, between, end string) formatter {
	return func(out []byte, r *kgo.Record) (_ []byte, err error) {
		for i, column := range columns {
			if out, err = column(out, r); err != nil {
				return out, err
			}
			if i+1 < len(columns) {
				out = append(out, between...)
			} else {
				out = append(out, end...)
			}
		}
		return out, nil
	}
}

// attribute returns the column with one of a record's attributes.
func attribute(name string, r *kgo.Record) string {
	switch millis := r.Timestamp.UnixMilli(); {
	case name == "timestamp" && r.Attrs.TimestampType() < 0:
		return "NO_TIMESTAMP"
	case name == "timestamp" && r.Attrs.TimestampType() == 0:
		return "CreateTime:" + strconv.FormatInt(millis, 10)
	case name == "timestamp":
		return "LogAppendTime:" + strconv.FormatInt(millis, 10)
	case name == "partition":
		return "Partition:" + strconv.Itoa(int(r.Partition))
	case name == "offset":
		return "Offset:" + strconv.FormatInt(r.Offset, 10)
	case name == "delivery" && r.DeliveryCount() > 0:
		return "Delivery:" + strconv.Itoa(int(r.DeliveryCount()))
	case name == "delivery":
		return "Delivery:NOT_PRESENT"
	}
	return "Epoch:NOT_PRESENT" // Kafka's consumers do not pass the epoch to the formatter
}

func headerOf(r *kgo.Record, name string) []byte {
	for _, h := range r.Headers {
		if h.Key == name {
			return h.Value
		}
	}
	return nil
}
