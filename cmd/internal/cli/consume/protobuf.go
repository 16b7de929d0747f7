package consume

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/serde"
)

// protobufOptions holds the flags that decode Protobuf without a Schema Registry.
type protobufOptions struct{ file, key, value string }

func (o *protobufOptions) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.file, "descriptors", "", "Protobuf descriptor set that defines --message and --key-message, from protoc --include_imports --descriptor_set_out")
	cmd.Flags().StringVar(&o.value, "message", "", "decode values without a schema ID as the Protobuf message with this full name, and print them as JSON")
	cmd.Flags().StringVar(&o.key, "key-message", "", "like --message, for keys")
}

// decoder returns the decoder that the flags select, or nil if none is set.
func (o *protobufOptions) decoder() (schema.Decoder, error) {
	if *o == (protobufOptions{}) {
		return nil, nil
	}
	if o.file == "" || o.key+o.value == "" {
		return nil, clikit.Usagef("--descriptors must be used together with --message or --key-message")
	}
	data, err := os.ReadFile(o.file)
	if err != nil {
		return nil, err
	}
	set, err := serde.ParseDescriptors(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.file, err)
	}
	for _, name := range []string{o.key, o.value} {
		if name != "" && !slices.Contains(set.Messages(), name) {
			return nil, clikit.Usagef("%s has no message %q: it defines %s", o.file, name, strings.Join(set.Messages(), ", "))
		}
	}
	return func(r *kgo.Record) error {
		decode := func(message, header string, data []byte) ([]byte, error) {
			_, _, err := serde.Split(data, nil)
			hasID := err == nil || slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == header })
			if message == "" || data == nil || hasID {
				return data, nil
			}
			return set.ToJSON(message, data)
		}
		var keyErr, valueErr error
		r.Key, keyErr = decode(o.key, serde.KeyHeader, r.Key)
		r.Value, valueErr = decode(o.value, serde.ValueHeader, r.Value)
		if err := cmp.Or(keyErr, valueErr); err != nil {
			return fmt.Errorf("record %s-%d at %d: %w", r.Topic, r.Partition, r.Offset, err)
		}
		return nil
	}, nil
}
