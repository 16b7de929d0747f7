package records

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/moldau/moldau/console/internal/layout"
)

// Format selects how the bytes of a key or value are displayed and compared: text, int, uint,
// float, uuid, hex or base64. Numbers are big-endian, as Kafka's serializers write them. The empty
// Format recognizes small integers and standard UUIDs in binary data.
type Format string

// Formats holds the formats of a topic's keys and values.
type Formats struct {
	Key, Value Format
	// Layout describes data without a schema ID. It may be nil.
	Layout *layout.Topic
}

// ParseFormat validates the name of a Format.
func ParseFormat(name string) (Format, error) {
	switch name {
	case "", "text", "int", "uint", "float", "uuid", "hex", "base64":
		return Format(name), nil
	}
	return "", fmt.Errorf("invalid format %q: must be text, int, uint, float, uuid, hex or base64", name)
}

// Display is data in a Format. It is zero if the format does not apply to the data.
type Display struct {
	Type string `json:"type,omitempty"` // such as int64 or uuid
	Text string `json:"text,omitempty"`
}

const uuidSize = 16

// display formats data, which d describes. It does not guess a format for text or for data that was
// decoded with a schema.
func (f Format) display(data []byte, d *Decoded) Display {
	if d != nil && d.window != nil { // the format applies to the key inside
		return Display{}
	}
	if f != "" {
		return f.apply(data)
	}
	if n := len(data); n != 2 && n != 4 && n != 8 && n != uuidSize || isText(data) || d != nil && d.Schema != "" {
		return Display{}
	}
	return byLength(data)
}

// shown is like display, but guesses only if the data has more than the length of its type. An integer
// must start with a byte that only extends its sign, as no Protobuf message does. A UUID must have a
// standard version and variant.
func (f Format) shown(data []byte, d *Decoded) Display {
	out := f.display(data, d)
	if f != "" || out.Type == "" {
		return out
	}
	likely := data[0] == 0 || data[0] == 0xff
	if len(data) == uuidSize {
		version := data[6] >> 4
		likely = version >= 1 && version <= 8 && data[8]>>6 == 0b10
	}
	if !likely {
		return Display{}
	}
	return out
}

// byLength formats data as a UUID or as an integer.
func byLength(data []byte) Display {
	if len(data) == uuidSize {
		return Format("uuid").apply(data)
	}
	return Format("int").apply(data)
}

func (f Format) apply(data []byte) Display {
	n := len(data)
	switch {
	case n == 0:
	case f == "text":
		return Display{"text", strings.ToValidUTF8(string(data), "\ufffd")}
	case f == "hex":
		return Display{"hex", hex.EncodeToString(data)}
	case f == "base64":
		return Display{"base64", base64.StdEncoding.EncodeToString(data)}
	case f == "uuid" && n == uuidSize:
		return Display{"uuid", uuid.UUID(data).String()}
	case f == "float" && n == 4:
		return Display{"float32", strconv.FormatFloat(float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 'g', -1, 32)}
	case f == "float" && n == 8:
		return Display{"float64", strconv.FormatFloat(math.Float64frombits(binary.BigEndian.Uint64(data)), 'g', -1, 64)}
	case (f == "int" || f == "uint") && (n == 1 || n == 2 || n == 4 || n == 8):
		var padded [8]byte
		copy(padded[:], data)
		high, unused, name := binary.BigEndian.Uint64(padded[:]), 64-8*n, string(f)+strconv.Itoa(8*n)
		if f == "uint" {
			return Display{name, strconv.FormatUint(high>>unused, 10)}
		}
		return Display{name, strconv.FormatInt(int64(high)>>unused, 10)}
	}
	return Display{}
}

// isText reports whether data is UTF-8 without control characters other than line breaks and tabs.
func isText(data []byte) bool { return utf8.Valid(data) && !hasControlBytes(data) }

// binaryOf returns the bytes of the 32-bit integer, 64-bit integer and UUID that text denotes.
// Such bytes can be printable or resemble a schema ID, so a search also compares them directly.
func binaryOf(text string) (forms []string) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		wide := string(binary.BigEndian.AppendUint64(nil, uint64(n)))
		if n == int64(int32(n)) {
			return []string{wide, wide[4:]}
		}
		return []string{wide}
	}
	if id, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(id) == uuidSize {
		return []string{string(id)}
	}
	return nil
}
