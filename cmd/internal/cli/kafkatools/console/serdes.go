package console

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/java/lang"
)

// A decoder returns the text of a key, value or header that is not null. id is the record's header
// with the schema ID of that field, if it has one.
type decoder func(data, id []byte) ([]byte, error)

func verbatim(data, _ []byte) ([]byte, error) { return data, nil }

// integerBytes returns the size of one of Kafka's integer types, or 0.
func integerBytes(name string) int { return map[string]int{"Short": 2, "Integer": 4, "Long": 8}[name] }

// serializer returns the equivalent of one of Kafka's serializers. It is nil for text.
func serializer(class string) (encoder, error) {
	name := strings.TrimSuffix(clients.ClassName(class), "Serializer")
	if size := integerBytes(name); size > 0 {
		return func(text []byte) ([]byte, error) {
			n, err := strconv.ParseInt(string(text), 10, 8*size)
			return binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:], err
		}, nil
	}
	if name != "String" && name != "ByteArray" {
		return nil, fmt.Errorf("the serializer %s is not supported, because it requires Java code", class)
	}
	return nil, nil
}

// deserializer returns the equivalent of the deserializer that a property names, or fallback.
func deserializer(p tool.Properties, property string, fallback decoder) (decoder, error) {
	class := strings.TrimSpace(p[property])
	name := strings.TrimSuffix(clients.ClassName(class), "Deserializer")
	if size := integerBytes(name); size > 0 {
		return fixed(name, size, func(bits uint64) string { return strconv.FormatInt(int64(bits<<(64-8*size))>>(64-8*size), 10) }), nil
	}
	switch name {
	case "":
		return fallback, nil
	case "ByteArray", "ByteBuffer", "UUID":
		return verbatim, nil
	case "String":
		return func(data, _ []byte) ([]byte, error) {
			return bytes.ToValidUTF8(data, []byte(string(utf8.RuneError))), nil
		}, nil
	case "Bytes":
		return escapeBytes, nil
	case "Boolean":
		return fixed(name, 1, func(bits uint64) string { return strconv.FormatBool(bits != 0) }), nil
	case "Float":
		return fixed(name, 4, func(bits uint64) string { return lang.Float(math.Float32frombits(uint32(bits))) }), nil
	case "Double":
		return fixed(name, 8, func(bits uint64) string { return lang.Double(math.Float64frombits(bits)) }), nil
	}
	if variantOf(name, "Kafka", "").script == "" {
		return nil, fmt.Errorf("the deserializer %s is not supported, because it requires Java code", class)
	}
	own := tool.Properties{}
	for key, value := range p { //det:ok a prefixed property always takes precedence
		if rest, prefixed := strings.CutPrefix(key, property+"."); prefixed {
			own[rest] = value
		} else {
			clients.SetDefault(own, key, value)
		}
	}
	r, err := openRegistry(own)
	if err != nil {
		return nil, err
	}
	return r.decode, nil
}

// fixed returns a decoder for big-endian values of a fixed size.
func fixed(name string, size int, format func(bits uint64) string) decoder {
	return func(data, _ []byte) ([]byte, error) {
		if len(data) != size {
			return nil, tool.Failf("Size of data received by %sDeserializer is not %d", name, size)
		}
		var word [8]byte
		copy(word[8-size:], data)
		return []byte(format(binary.BigEndian.Uint64(word[:]))), nil
	}
}

// escapeBytes formats data as Kafka's class Bytes does.
func escapeBytes(data, _ []byte) (text []byte, err error) {
	for _, b := range data {
		if ' ' <= b && b <= '~' && b != '\\' {
			text = append(text, b)
		} else {
			text = fmt.Appendf(text, `\x%02X`, b)
		}
	}
	return text, nil
}
