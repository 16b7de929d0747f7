package function

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/moldau/moldau/sql/internal/row"
)

func defineBytes(l *library) {
	l.category = categoryString
	l.define("TO_BYTES", "Converts text in the encoding 'hex', 'utf8', 'ascii' or 'base64' to bytes.").
		on("text STRING, encoding STRING -> BYTES", func(a []row.Value) (row.Value, error) {
			data, err := ToBytes(a[0].Str(), strings.ToLower(a[1].Str()))
			return row.Bytes(data), err
		})
	l.define("FROM_BYTES", "Converts bytes to text in the encoding 'hex' (in upper case), 'utf8', 'ascii' or 'base64'.").
		on("data BYTES, encoding STRING -> STRING", func(a []row.Value) (row.Value, error) {
			encoding := strings.ToLower(a[1].Str())
			text, err := fromBytes(a[0].Bytes(), encoding)
			if encoding == "hex" {
				text = strings.ToUpper(text)
			}
			return row.String(text), err
		})
	l.define("ENCODE", "Converts text between two of the encodings 'hex', 'utf8', 'ascii' and 'base64'.").
		on("text STRING, from STRING, to STRING -> STRING", reencode)
	l.define("UUID", "Returns a random UUID, or the UUID that consists of 16 bytes.").
		total("-> STRING", randomUUID).volatile().total("data BYTES -> STRING", func(a []row.Value) row.Value { return uuidText(a[0].Bytes()) })

	l.category = categoryConversions
	number := func(name, result string, size int, convert func(binary.ByteOrder, []byte) row.Value) {
		description := fmt.Sprintf("Converts %d bytes to a number. The order is 'BIG_ENDIAN' (the default) or 'LITTLE_ENDIAN'.", size)
		l.define(name, description).on("data BYTES, [order STRING] -> "+result, func(a []row.Value) (row.Value, error) {
			data, order := a[0].Bytes(), optional(a, 1, row.String("BIG_ENDIAN")).Str()
			switch {
			case len(data) != size:
				return row.Null, fmt.Errorf("found %d bytes instead of %d", len(data), size)
			case strings.EqualFold(order, "BIG_ENDIAN"):
				return convert(binary.BigEndian, data), nil
			case strings.EqualFold(order, "LITTLE_ENDIAN"):
				return convert(binary.LittleEndian, data), nil
			}
			return row.Null, fmt.Errorf("unknown byte order %.50q: use BIG_ENDIAN or LITTLE_ENDIAN", order)
		})
	}
	number("INT_FROM_BYTES", "INT", 4, func(o binary.ByteOrder, b []byte) row.Value { return row.Int(int64(int32(o.Uint32(b)))) })
	number("BIGINT_FROM_BYTES", "BIGINT", 8, func(o binary.ByteOrder, b []byte) row.Value { return row.Int(int64(o.Uint64(b))) })
	number("DOUBLE_FROM_BYTES", "DOUBLE", 8, func(o binary.ByteOrder, b []byte) row.Value { return row.Double(math.Float64frombits(o.Uint64(b))) })
}

func unknownEncoding(name string) error {
	return fmt.Errorf("unknown encoding %.50q: use hex, utf8, ascii or base64", name)
}

// ToBytes decodes text in the encoding hex, utf8, ascii or base64.
func ToBytes(text, encoding string) ([]byte, error) {
	switch encoding {
	case "hex":
		return hex.DecodeString(text)
	case "utf8":
		return []byte(text), nil
	case "ascii":
		return []byte(strings.Map(func(r rune) rune {
			if r >= utf8.RuneSelf {
				return '?'
			}
			return r
		}, text)), nil
	case "base64":
		if len(text)%4 != 0 {
			return base64.RawStdEncoding.DecodeString(text)
		}
		return base64.StdEncoding.DecodeString(text)
	}
	return nil, unknownEncoding(encoding)
}

func fromBytes(data []byte, encoding string) (string, error) {
	switch encoding {
	case "hex":
		return hex.EncodeToString(data), nil
	case "utf8":
		return validText(data), nil
	case "ascii":
		var b strings.Builder
		for _, c := range data {
			if c < utf8.RuneSelf {
				b.WriteByte(c)
			} else {
				b.WriteRune(utf8.RuneError)
			}
		}
		return b.String(), nil
	case "base64":
		return base64.StdEncoding.EncodeToString(data), nil
	}
	return "", unknownEncoding(encoding)
}

// validText replaces each byte of data that is not valid UTF-8 with U+FFFD.
func validText(data []byte) string {
	if utf8.Valid(data) {
		return string(data)
	}
	return string([]rune(string(data)))
}

func reencode(a []row.Value) (row.Value, error) {
	text, from, to := a[0].Str(), strings.ToLower(a[1].Str()), strings.ToLower(a[2].Str())
	switch from {
	case to:
		return row.Null, fmt.Errorf("both encodings are %.50q", from)
	case "hex":
		text = plainHex(text)
	case "base64":
		text = plainBase64(text)
	}
	data, err := ToBytes(text, from)
	if err != nil {
		return row.Null, err
	}
	text, err = fromBytes(data, to)
	return row.String(text), err
}

// plainHex returns the digits of 0x1F, x'1F' or X'1F'.
func plainHex(text string) string {
	if digits, ok := strings.CutPrefix(text, "0x"); ok {
		return strings.Repeat("0", len(digits)%2) + digits
	}
	if len(text) >= 3 && strings.EqualFold(text[:2], "x'") && strings.HasSuffix(text, "'") {
		return text[2 : len(text)-1]
	}
	return text
}

// plainBase64 converts the URL alphabet to the standard one, and removes padding, other characters
// and a final digit that does not complete a byte.
func plainBase64(text string) string {
	text, _, _ = strings.Cut(text, "=")
	text = strings.Map(func(r rune) rune {
		switch {
		case r == '-':
			return '+'
		case r == '_':
			return '/'
		case r == '+' || r == '/' || isAlphanumeric(r):
			return r
		}
		return -1
	}, text)
	if len(text)%4 == 1 {
		return text[:len(text)-1]
	}
	return text
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' }

func isAlphanumeric(r rune) bool { return isLetter(r) || '0' <= r && r <= '9' }

func randomUUID([]row.Value) row.Value {
	var data [16]byte
	rand.Read(data[:])
	data[6] = data[6]&0x0f | 0x40 // version 4
	data[8] = data[8]&0x3f | 0x80 // the variant of RFC 9562
	return uuidText(data[:])
}

func uuidText(data []byte) row.Value {
	if len(data) != 16 {
		return row.Null
	}
	return row.String(uuid.UUID(data).String())
}
