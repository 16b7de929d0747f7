package records

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/serde"
)

// Record is a Kafka record whose key and value are decoded on demand.
type Record struct {
	Key, Value []byte // nil means null
	Headers    []kgo.RecordHeader
	Partition  int32
	Offset     int64
	Timestamp  int64 // milliseconds since the Unix epoch
	// Transaction is Aborted or Open, or empty if the record is committed or not transactional.
	Transaction string

	dropped    bool   // only the position and the timestamp are set; see hold
	doubt      string // see doubt.go
	decoder    Decoder
	formats    Formats
	key, value *Decoded
	spare      *[2]Decoded // if not nil, memory for a key and a value without a schema
}

// Decoded is a decoded key or value.
type Decoded struct {
	JSON   []byte // nil if the data has no JSON form
	Schema string // display name of the writer's schema
	Error  string // why decoding with that schema failed
	// Unavailable is set if the Error says nothing about the data, because the registry did not return the schema.
	Unavailable bool
	// Unions is set for Avro, whose JSON encoding wraps the value of a union in an object: {"int":
	// 5}.
	Unions bool
	// Protobuf is set for Protobuf, whose JSON has the field card_number as cardNumber.
	Protobuf bool
	// HasJSONName, if not nil, reports whether the schema gives a field that name in JSON.
	HasJSONName func(field, jsonName string) bool

	oneWay bool         // the console cannot encode the JSON again
	window *windowedKey // nil unless the data is a windowed key
}

// Decoder decodes a key or value that was serialized with a Schema Registry. It returns nil for
// data without a schema ID.
type Decoder func(topic string, isKey bool, data []byte) *Decoded

func (r *Record) decode(known **Decoded, isKey bool, data []byte) *Decoded {
	if *known != nil {
		return *known
	}
	var d *Decoded
	if isKey {
		d = r.decodeWindow()
	}
	if d == nil && r.decoder != nil && data != nil {
		if framed := r.framed(isKey, data); len(framed) >= 5 && framed[0] <= 1 {
			d = r.decoder("", isKey, framed)
		}
	}
	if d == nil {
		d = r.decodeMessage(isKey, data)
	}
	if d == nil {
		d = r.blank(isKey)
		if looksJSON(data) {
			d.JSON = data
		}
	}
	*known = d
	return d
}

// blank returns an empty Decoded for the key or the value.
func (r *Record) blank(isKey bool) *Decoded {
	if r.spare == nil {
		return &Decoded{}
	}
	d := &r.spare[1]
	if isKey {
		d = &r.spare[0]
	}
	*d = Decoded{}
	return d
}

// framed returns a key or value prefixed with its schema ID, even if the ID is stored in a header.
func (r *Record) framed(isKey bool, data []byte) []byte {
	for _, h := range r.Headers {
		if isKey && h.Key == serde.KeyHeader || !isKey && h.Key == serde.ValueHeader {
			return slices.Concat(h.Value, data)
		}
	}
	return data
}

// detached returns a copy that does not keep the whole fetch response in memory.
func (r *Record) detached() *Record {
	c := &Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Transaction: r.Transaction, decoder: r.decoder, formats: r.formats}
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return c
}

// looksJSON is a quick guess for searches. Code that displays a value validates all of it.
func looksJSON(data []byte) bool {
	s := scanner{text: data}
	s.space()
	return s.at < len(data) && (data[s.at] == '{' || data[s.at] == '[' || data[s.at] == '"')
}

// KeyDecoded returns the decoded key.
func (r *Record) KeyDecoded() *Decoded { return r.decode(&r.key, true, r.Key) }

// ValueDecoded returns the decoded value.
func (r *Record) ValueDecoded() *Decoded { return r.decode(&r.value, false, r.Value) }

// Size returns the total size of the key, value and headers, without format overhead.
func (r *Record) Size() int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// valid reports whether all of the JSON is valid. With a schema, it may be a scalar such as 12.34.
func (d *Decoded) valid() bool { return (d.Schema != "" || looksJSON(d.JSON)) && json.Valid(d.JSON) }
