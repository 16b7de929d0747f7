package codectest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/moldau/moldau/sql/internal/format"
)

func FuzzAvro(f *testing.F) {
	all := load(format.Avro, avroCorpus(), func(i uint8, payloads [][]byte) {
		for _, payload := range payloads {
			f.Add(i, payload)
		}
	})
	for i := range all {
		f.Add(uint8(i), []byte("\x80\x80\x80\x80\x10")) // 2^31
		f.Add(uint8(i), []byte("\x02\x02\xff\x00\x00")) // a map key that is not UTF-8
		f.Add(uint8(i), []byte("\x01\x04\x02\x02\x00")) // a block with its size
		f.Add(uint8(i), []byte("\x7f\xff\xff\xff"))
		f.Add(uint8(i), []byte{0})
	}
	f.Fuzz(func(t *testing.T, i uint8, payload []byte) { all[int(i)%len(all)].compare(t, payload) })
}

func FuzzProtobuf(f *testing.F) {
	all := load(format.Protobuf, protobufCorpus(), func(i uint8, payloads [][]byte) {
		for _, a := range payloads {
			f.Add(i, a[1:])
			for _, b := range payloads { // concatenated messages are merged
				f.Add(i, slices.Concat(a[1:], b[1:]))
				f.Add(i, slices.Concat(a[1:], b[1:], a[1:]))
			}
		}
	})
	for i := range all {
		f.Add(uint8(i), []byte("\x0a\x07\x08\x01\x0d\x02\x00\x00\x00")) // a nested field with the wrong wire type
	}
	f.Fuzz(func(t *testing.T, i uint8, message []byte) {
		c := all[int(i)%len(all)]
		c.compare(t, append([]byte{0}, message...))
		// Other message indexes select other types, so these calls only must not panic.
		_, _, _ = c.throughSQL(message)
		_, _, _ = c.throughConnect(t.Context(), message)
	})
}

// An Avro int must not wrap around.
func TestIntOutOfRange(t *testing.T) {
	c := newCodecs(format.Avro, `{"type":"record","name":"R","fields":[{"name":"v","type":"int"}]}`)
	if _, value, err := c.throughSQL([]byte("\x80\x80\x80\x80\x10")); err == nil {
		t.Errorf("SQL reads 2^31 as %s", value)
	}
}

// load returns the codecs of each entry, and passes its encoded samples to add.
func load(name format.Name, corpus []entry, add func(i uint8, payloads [][]byte)) (all []*codecs) {
	for i, e := range corpus {
		c := newCodecs(name, e.schema)
		var payloads [][]byte
		for _, sample := range e.samples {
			payloads = append(payloads, must(c.serde.FromJSON([]byte(sample))))
		}
		add(uint8(i), payloads)
		all = append(all, c)
	}
	return all
}

// outsideType matches the errors for a well-formed payload whose value its type does not allow.
var outsideType = regexp.MustCompile(
	`valid UTF-8|not a symbol of the enum|a time of day must be|fit into int32|fits the type int|digits before the decimal`)

// belowMillis matches the digits of a timestamp that SQL does not keep.
var belowMillis = regexp.MustCompile(`(:\d\d\.\d{3})\d+Z`)

// compare checks that Connect and SQL decode the same value from a valid payload, and that all three
// codecs encode that value again. An invalid payload only must not cause a panic.
func (c *codecs) compare(t *testing.T, payload []byte) {
	fromSerde, serdeErr := c.throughSerde(payload)
	fromConnect, connectValue, connectErr := c.throughConnect(t.Context(), payload)
	fromSQL, sqlValue, sqlErr := c.throughSQL(payload)
	want, err := c.canonical(payload)
	if err != nil {
		return
	}
	if err := errors.Join(serdeErr, connectErr, sqlErr); err != nil {
		if !outsideType.MatchString(err.Error()) {
			t.Errorf("%s: serde: %v; Connect: %v; SQL: %v", want, serdeErr, connectErr, sqlErr)
		}
		return
	}
	if connectValue != sqlValue {
		t.Errorf("%s: Connect reads %s, but SQL reads %s", want, connectValue, sqlValue)
	}
	for name, again := range map[string][]byte{"serde": fromSerde, "Connect": fromConnect, "SQL": fromSQL} {
		if got, err := c.canonical(again); got != want && !(name == "SQL" && belowMillis.MatchString(want)) {
			t.Errorf("%s: %s writes %s: %v", want, name, got, err)
		}
	}
}

// canonical returns a payload as JSON with sorted keys.
func (c *codecs) canonical(payload []byte) (string, error) {
	text, err := c.serde.ToJSON(payload)
	if err != nil {
		return "", err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var value any
	if err := d.Decode(&value); err != nil {
		panic(fmt.Sprintf("serde returned invalid JSON: %q: %v", text, err))
	}
	return string(must(json.Marshal(value))), nil
}
