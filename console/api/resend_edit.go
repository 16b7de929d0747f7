package api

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

	"github.com/moldau/moldau/console/records"
)

// The encodings of edited text, in addition to the types of records.Display, such as int64.
const (
	asText   = "text"
	asCRLF   = "crlf" // text whose lines end with CR LF, which a browser's editor turns into LF
	asSchema = "schema"
	asBase64 = "base64"
)

// editor is the text in which a user edits a key, a value or the value of a header.
type editor struct {
	Text *string `json:"text"` // nil for null
	As   string  `json:"as"`
	// Schema names the schema if As is asSchema.
	Schema string `json:"schema,omitempty"`
	// Problem is the reason why data with a schema cannot be edited as JSON.
	Problem string `json:"problem,omitempty"`
}

// edit replaces a key, a value or the value of a header.
type edit struct {
	Text *string `json:"text"` // nil for null
	As   string  `json:"as"`
	// Subject selects its latest schema instead of As.
	Subject string `json:"subject"`
}

// editable is a key, a value or the value of a header in an existing record.
type editable struct {
	name     string
	data     []byte
	shown    records.Part
	rewriter func() (Encode, error) // nil for a header
}

// editor returns the most readable form of the data that can be encoded again.
func (p editable) editor() editor {
	raw := editor{Text: new(base64.StdEncoding.EncodeToString(p.data)), As: asBase64, Problem: p.shown.Error}
	display, text := p.shown.Display, string(p.data)
	returns := strings.Count(text, "\r")
	switch {
	case p.data == nil:
		return editor{As: asText}
	case display.Type != "" && display.Type != asText:
		return editor{Text: &display.Text, As: display.Type}
	case p.shown.Base64 != nil, p.shown.Form == "binary":
		return raw
	case p.shown.Schema != "":
		_, err := p.rewriter()
		if err != nil {
			raw.Problem = err.Error()
			return raw
		}
		if !utf8.ValidString(p.shown.Text) {
			return raw
		}
		return editor{Text: &p.shown.Text, As: asSchema, Schema: p.shown.Schema}
	case !utf8.ValidString(text):
		return raw
	case returns == 0:
		return editor{Text: &text, As: asText, Problem: p.shown.Error}
	case returns == strings.Count(text, "\r\n") && returns == strings.Count(text, "\n"):
		return editor{Text: new(strings.ReplaceAll(text, "\r", "")), As: asCRLF}
	}
	return raw
}

// apply returns the data after an edit, which may be nil.
func (p editable) apply(e *edit) ([]byte, error) {
	switch {
	case e == nil:
		return p.data, nil
	case e.Text == nil:
		return nil, nil
	case e.As == asSchema && p.rewriter != nil:
		encode, err := p.rewriter()
		if err != nil {
			return nil, fmt.Errorf("cannot load the schema of the original %s: %w", p.name, err)
		}
		return withRemedies(p.name, encode)([]byte(*e.Text))
	}
	data, ok := encodeAs(e.As, *e.Text)
	if !ok {
		const format = "the %s is not a valid %s value: correct it, or choose another format"
		return nil, badRequest(fmt.Sprintf(format, p.name, e.As))
	}
	return data, nil
}

// encodeAs converts text to the bytes that it denotes in an encoding without a schema.
func encodeAs(encoding, text string) (data []byte, ok bool) {
	var err error
	compact := strings.Join(strings.Fields(text), "")
	switch encoding {
	case asText:
		data = []byte(text)
	case asCRLF:
		data = []byte(strings.ReplaceAll(text, "\n", "\r\n"))
	case asBase64:
		data, err = base64.StdEncoding.DecodeString(compact)
	case "hex":
		data, err = hex.DecodeString(compact)
	case "uuid":
		var id uuid.UUID
		id, err = uuid.Parse(compact)
		data = id[:]
	default:
		return encodeNumber(encoding, strings.TrimSpace(text))
	}
	return data, err == nil
}

// encodeNumber converts a number to a type such as int64, as Kafka's serializers do.
func encodeNumber(typeName, text string) (data []byte, ok bool) {
	var n uint64
	var err error
	kind := strings.TrimRight(typeName, "0123456789")
	bits, _ := strconv.Atoi(typeName[len(kind):])
	switch typeName {
	case "int8", "int16", "int32", "int64":
		var signed int64
		signed, err = strconv.ParseInt(text, 10, bits)
		n = uint64(signed)
	case "uint8", "uint16", "uint32", "uint64":
		n, err = strconv.ParseUint(text, 10, bits)
	case "float32", "float64":
		var f float64
		f, err = strconv.ParseFloat(text, bits)
		n = math.Float64bits(f)
		if bits == 32 {
			n = uint64(math.Float32bits(float32(f)))
		}
	default:
		return nil, false
	}
	return binary.BigEndian.AppendUint64(nil, n)[8-bits/8:], err == nil
}
