package produce

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/jsonscan"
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

// timestampMsMax limits the timestamps that the client library preserves. It converts them to nanoseconds.
const timestampMsMax = math.MaxInt64 / int64(time.Millisecond)

// recordLine holds the fields of a consumed record that a producer can set.
type recordLine struct {
	Partition                  *int32
	Timestamp                  *int64
	Key, Value                 json.RawMessage
	KeyBase64, ValueBase64     *[]byte
	KeyChecksum, ValueChecksum string
	Headers                    headerList
	kcatLine
	// An export from the console marks the records that must not be copied.
	Masked      bool
	Transaction string
}

// recordFromJSON is like record for --input-format json.
func (p *producer) recordFromJSON(text []byte) (r *kgo.Record, err error) {
	var line recordLine
	err = json.Unmarshal(text, &line)
	if err != nil {
		return nil, fmt.Errorf("is not a record in JSON: %w", err)
	}
	line.adoptKcat()
	err = p.checkLine(&line)
	if err != nil {
		return nil, err
	}
	r = &kgo.Record{Topic: p.topic, Partition: p.partition}
	if p.keepPartition {
		r.Partition = *line.Partition
	}
	if line.Timestamp != nil {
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
		key, err := bytesOf(h.Key, h.KeyBase64, nil)
		if err != nil || key == nil {
			return nil, errors.New(`has a header without a valid field "key"`)
		}
		value, err := bytesOf(h.Value, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("has an invalid header %q: %w", key, err)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: string(key), Value: value})
	}
	return r, nil
}

// checkLine rejects a line whose record would differ from the one that its author means.
func (p *producer) checkLine(line *recordLine) error {
	const edited = "has an edited %[1]s, but %[1]sBase64 holds the original bytes: add %[2]s to serialize the %[1]s, or remove %[1]sBase64 to write it as JSON"
	switch {
	case line.Value == nil: // any other object would become a tombstone
		return errors.New(`has no field "value": use null for a tombstone`)
	case p.keepPartition && (line.Partition == nil || *line.Partition < 0):
		return errors.New(`has no valid field "partition"`)
	case line.Timestamp != nil && *line.Timestamp > timestampMsMax:
		return fmt.Errorf("has the timestamp %d, which is too large for a time in milliseconds", *line.Timestamp)
	case line.Timestamp != nil && *line.Timestamp < 0: // the client library would set the current time
		return errors.New(`has a negative timestamp, which cannot be copied: remove the field "timestamp" to use the current time`)
	case line.Masked:
		return errors.New("was exported with masked fields, so it cannot be produced again")
	case line.Transaction != "":
		return fmt.Errorf(`was exported from an %s transaction: remove the field "transaction" to produce it`, line.Transaction)
	case p.encodeKey == nil && isEdited(line.Key, line.KeyBase64, line.KeyChecksum):
		return fmt.Errorf(edited, "key", "--key-schema")
	case p.encodeValue == nil && isEdited(line.Value, line.ValueBase64, line.ValueChecksum):
		return fmt.Errorf(edited, "value", "--schema")
	}
	return nil
}

// isEdited reports whether a decoded key or value no longer stands for the stored bytes.
func isEdited(field json.RawMessage, stored *[]byte, checksum string) bool {
	return stored != nil && checksum != "" && checksum != schema.Checksum(field)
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
	case field[0] == '"' && !utf8.Valid(field): // the parser would replace the invalid bytes
		return nil, errors.New(`the string is not valid UTF-8: convert the input, or use {"base64": "…"}`)
	case field[0] == '"':
		s := jsonscan.Scanner{Data: field, Lenient: true}
		data = s.Str()
	case isBase64Object(field):
		var object struct{ Base64 []byte }
		err = json.Unmarshal(field, &object)
		data = object.Base64
		if err == nil && data == nil {
			err = errors.New("base64 must be a string")
		}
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
