package produce

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/internal/clikit"
)

func (p *producer) checkInputFormat() error {
	switch isJSON := p.inputFormat == "json"; {
	case !isJSON && p.inputFormat != "lines":
		return clikit.Usagef("invalid value %q for --input-format: must be lines or json", p.inputFormat)
	case isJSON && (p.keySeparator != "" || p.nulls):
		return clikit.Usagef("--key-separator and --null cannot be used with --input-format json, whose lines have a key and a value")
	case p.keepPartition && (!isJSON || p.partition >= 0):
		return clikit.Usagef("--keep-partition requires --input-format json, and cannot be used with --partition")
	}
	return nil
}

// isConsumedJSON reports whether a line looks like the output of moldau consume --format json.
func isConsumedJSON(line []byte) bool {
	return bytes.HasPrefix(line, []byte(`{"topic":"`)) && bytes.Contains(line, []byte(`,"timestampType":"`))
}

// recordLine holds the fields of a consumed record that a producer can set.
type recordLine struct {
	Partition              *int32
	Timestamp              *int64
	Key, Value             json.RawMessage
	KeyBase64, ValueBase64 *[]byte
	Headers                []struct {
		Key   string
		Value json.RawMessage
	}
}

// recordFromJSON is like record for --input-format json.
func (p *producer) recordFromJSON(text []byte) (r *kgo.Record, err error) {
	var line recordLine
	switch err := json.Unmarshal(text, &line); {
	case err != nil:
		return nil, fmt.Errorf("is not a record in JSON: %w", err)
	case line.Value == nil: // any other object would become a tombstone
		return nil, errors.New(`has no field "value": use null for a tombstone`)
	case p.keepPartition && (line.Partition == nil || *line.Partition < 0):
		return nil, errors.New(`has no valid field "partition"`)
	}
	r = &kgo.Record{Topic: p.topic, Partition: p.partition}
	if p.keepPartition {
		r.Partition = *line.Partition
	}
	if line.Timestamp != nil && *line.Timestamp >= 0 {
		r.Timestamp = time.UnixMilli(*line.Timestamp)
	}
	r.Key, err = bytesOf(line.Key, line.KeyBase64, p.encodeKey)
	if err != nil {
		return nil, fmt.Errorf("has an invalid key: %w", err)
	}
	r.Value, err = bytesOf(line.Value, line.ValueBase64, p.encodeValue)
	if err != nil {
		return nil, fmt.Errorf("has an invalid value: %w", err)
	}
	for _, h := range line.Headers {
		value, err := bytesOf(h.Value, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("has an invalid header %q: %w", h.Key, err)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: h.Key, Value: value})
	}
	return r, nil
}

// bytesOf converts a key, a value or a header. stored holds its bytes before decoding, and may be nil.
// encode may be nil too.
func bytesOf(field json.RawMessage, stored *[]byte, encode schema.Encoder) (data []byte, err error) {
	switch {
	case stored != nil && encode == nil:
		return *stored, nil
	case stored != nil:
		data = field
	case field == nil || string(field) == "null":
		return nil, nil
	case field[0] == '"':
		var text string
		err = json.Unmarshal(field, &text)
		data = []byte(text)
	case isBase64Object(field):
		var object struct{ Base64 []byte }
		err = json.Unmarshal(field, &object)
		data = object.Base64
	default:
		data = field
	}
	if err != nil || encode == nil {
		return data, err
	}
	return encode(data)
}

// isBase64Object reports whether a field is an object whose only member is base64.
func isBase64Object(field json.RawMessage) bool {
	var members map[string]json.RawMessage
	return bytes.Contains(field, []byte(`"base64"`)) && json.Unmarshal(field, &members) == nil && len(members) == 1 && members["base64"] != nil
}
