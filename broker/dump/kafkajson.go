package dump

import (
	_ "embed"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

//go:embed kafkajson.txt
var kafkaJSONText string

// ErrUnknownRecord means that the type of a record is unknown.
var ErrUnknownRecord = errors.New("unknown record type")

// KafkaJSON converts the records of the internal topics to the JSON that Kafka's tools print. It
// omits unknown tagged fields, as Kafka does, and hides the keys and the salt of SCRAM credentials.
type KafkaJSON struct {
	schema *schema
	double func(float64) string
}

// NewKafkaJSON returns a converter that formats floating-point numbers with double.
func NewKafkaJSON(double func(float64) string) (*KafkaJSON, error) {
	coordinators, err := parseSchema(schemaText)
	if err != nil {
		return nil, err
	}
	others, err := parseSchema(kafkaJSONText)
	if err != nil {
		return nil, err
	}
	maps.Copy(coordinators.topics, others.topics)
	return &KafkaJSON{coordinators, double}, nil
}

// CoordinatorRecord is a record of a coordinator's topic.
type CoordinatorRecord struct {
	Type, Version int16
	// Key and Value are JSON objects. Value is empty for a tombstone.
	Key, Value string
}

// Coordinator converts a record of __consumer_offsets, __transaction_state or __share_group_state.
// If members is true, it also decodes the subscriptions and assignments of a classic consumer group.
func (k *KafkaJSON) Coordinator(topic string, key, value []byte, members bool) (r CoordinatorRecord, err error) {
	if len(key) >= 2 {
		r.Type = int16(binary.BigEndian.Uint16(key))
	}
	kind, o, err := k.schema.decodeKey(topic, key)
	if err != nil {
		return r, err
	}
	if r.Key = k.text(o, kind.key); value == nil {
		return r, nil
	}
	if r.Version, o, err = kind.decodeValue(value); err != nil {
		return r, err
	}
	if members && kind.name == "GroupMetadata" && o[0].value == "consumer" {
		k.decodeMembers(o)
	}
	r.Value = k.text(o, kind.value)
	return r, nil
}

// decodeMembers replaces each subscription and assignment that it can decode.
func (k *KafkaJSON) decodeMembers(group object) {
	members, _ := group[slices.IndexFunc(group, func(f field) bool { return f.name == "members" })].value.(list)
	for _, member := range members {
		for i, f := range member.(object) {
			b, _ := f.value.([]byte)
			kind := k.schema.topics["consumer-protocol"][int16(slices.Index([]string{"subscription", "assignment"}, f.name))]
			if kind == nil || len(b) < 2 {
				continue
			}
			d := newReader(b)
			d.version = d.Int16()
			if o := d.fields(kind.value); !d.Bad() {
				member.(object)[i].value = rawJSON(k.text(o, kind.value))
			}
		}
	}
}

// Metadata converts the value of a record of __cluster_metadata.
func (k *KafkaJSON) Metadata(value []byte) (string, error) {
	d := newReader(value)
	_, number, version := d.Uvarint(), d.Uvarint(), d.Uvarint()
	kind := k.schema.topics[kafka.MetadataTopicName][int16(min(number, noVersion))]
	if kind == nil || version > uint64(kind.newest) {
		return "", fmt.Errorf("%w %d with version %d", ErrUnknownRecord, number, version)
	}
	d.version, d.flexible = int16(version), true
	o := d.fields(kind.value)
	for i, f := range o {
		if f.name == "salt" || f.name == "storedKey" || f.name == "serverKey" {
			o[i].value = hidden
		}
	}
	return fmt.Sprintf(`{"type":%q,"version":%d,"data":%s}`, kind.name, version, k.text(o, kind.value)), d.done(kind.name)
}

// Control converts the value of a control record of the metadata log. The result starts with the
// label that kafka-dump-log prints.
func (k *KafkaJSON) Control(t batch.ControlType, value []byte) (string, error) {
	kind := k.schema.topics["control"][int16(t)]
	if kind == nil {
		return "", fmt.Errorf("%w %d", ErrUnknownRecord, t)
	}
	peek, d := newReader(value), newReader(value)
	d.version, d.flexible = peek.Int16(), true
	o := d.fields(kind.value)
	return kind.name + " " + k.text(o, kind.value), d.done(kind.name)
}

func (k *KafkaJSON) text(o object, fields []*fieldSchema) string {
	return string(k.appendValue(nil, o, fields))
}

// appendValue appends a value. The fields of a struct are in schema order, tagged fields included.
func (k *KafkaJSON) appendValue(b []byte, v any, fields []*fieldSchema) []byte {
	switch v := v.(type) {
	case object:
		b = append(b, '{')
		for _, f := range fields {
			if i := slices.IndexFunc(v, func(have field) bool { return have.name == f.name }); i >= 0 {
				b = append(k.appendValue(append(appendJacksonString(b, f.name), ':'), v[i].value, f.fields), ',')
			}
		}
		return closeJSON(b, '}')
	case list:
		b = append(b, '[')
		for _, element := range v {
			b = append(k.appendValue(b, element, fields), ',')
		}
		return closeJSON(b, ']')
	case string:
		return appendJacksonString(b, v)
	case []byte:
		return appendJacksonString(b, base64.StdEncoding.EncodeToString(v))
	case float64:
		return append(b, k.double(v)...)
	}
	return appendJSON(b, v)
}

// closeJSON ends an object or a list, replacing the comma after its last element.
func closeJSON(b []byte, end byte) []byte {
	if b[len(b)-1] == ',' {
		b = b[:len(b)-1]
	}
	return append(b, end)
}

// appendJacksonString quotes a string as Jackson does, which escapes less than encoding/json.
func appendJacksonString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch i := strings.IndexRune("\"\\\b\f\n\r\t", r); {
		case i >= 0:
			b = append(b, '\\', `"\bfnrt`[i])
		case r < ' ':
			b = fmt.Appendf(b, `\u%04X`, r)
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}
