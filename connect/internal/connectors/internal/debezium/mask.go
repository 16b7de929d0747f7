package debezium

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf16"

	"github.com/moldau/moldau/connect/sdk"
)

// MaskRule masks, hashes or truncates the values of some columns.
type MaskRule struct {
	Key     string // the name of the property
	columns Patterns
	length  int // of the mask or the truncated value
	cuts    bool

	hash       func() hash.Hash // nil unless the rule hashes
	salt       string
	serialized bool // hash the Java serialization of the value, as Debezium's first version does
}

// Masks holds the rules in order of precedence: hashes, masks and truncations.
type Masks []MaskRule

var maskKey = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^column\.(?:(mask\.with|truncate\.to)\.(\d+)\.chars|mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+))$`)
})

// IsMaskKey reports whether a property defines a rule.
func IsMaskKey(key string) bool { return maskKey().MatchString(key) }

// maskLengthMax is the maximum number of characters of a mask.
const maskLengthMax = 1 << 16

// NewMasks reads the rules from the configuration.
func NewMasks(c *sdk.Config) (all Masks, problem *sdk.Problem) {
	algorithms := map[string]func() hash.Hash{
		"MD5": md5.New, "SHA-1": sha1.New, "SHA-224": sha256.New224, "SHA-256": sha256.New, "SHA-384": sha512.New384, "SHA-512": sha512.New,
		"SHA3-256": func() hash.Hash { return sha3.New256() }, "SHA3-512": func() hash.Hash { return sha3.New512() },
	}
	for _, key := range sdk.SortedKeys(c.Map()) { // the names sort in order of precedence
		m := maskKey().FindStringSubmatch(key)
		if m == nil {
			continue
		}
		r := MaskRule{Key: key, cuts: m[1] == "truncate.to", hash: algorithms[strings.ToUpper(m[4])], salt: m[5], serialized: m[3] == ""}
		var err error
		if m[1] == "" && r.hash == nil {
			err = fmt.Errorf("unknown hash algorithm %s: must be one of %s", m[4], strings.Join(sdk.SortedKeys(algorithms), ", "))
		} else if m[1] != "" {
			if r.length, err = strconv.Atoi(m[2]); err != nil || !r.cuts && r.length > maskLengthMax {
				err = fmt.Errorf("the length %s is too large", m[2])
			}
		}
		if err == nil {
			err = CheckHidden(c.Text(key))
		}
		if err == nil {
			r.columns, err = ParsePatterns(c.Text(key))
		}
		if err != nil {
			return nil, &sdk.Problem{Key: key, Text: err.Error()}
		}
		all = append(all, r)
	}
	return all, nil
}

// Find returns the rule for a column, which is given as schema.table.column, or nil.
func (all Masks) Find(column string) *MaskRule {
	if i := slices.IndexFunc(all, func(r MaskRule) bool { return r.columns.Match(column) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// Supports reports whether the rule can be applied to values of a schema.
func (r *MaskRule) Supports(s *sdk.Schema) bool {
	return s.Type == sdk.String || r.cuts && s.Type == sdk.Bytes && s.Name == ""
}

// Apply returns the mask of a column, or nil, and adjusts its schema. declared is the maximum number
// of characters of the column, or 0. A column that the rule does not support is always null, so that
// its values never leak.
func (all Masks) Apply(column string, schema *sdk.Schema, declared int) func(value any) any {
	r := all.Find(column)
	if r == nil {
		return nil
	}
	if !r.Supports(schema) {
		schema.Optional = true
		return func(any) any { return nil }
	}
	if declared == 0 {
		declared = math.MaxInt
	}
	if r.cuts && declared <= r.length {
		return nil
	}
	*schema = sdk.Schema{Type: schema.Type, Parameters: map[string]string{"masked": "true"}} // the result is not valid JSON or a valid UUID
	switch {
	case r.cuts:
		schema.Parameters = map[string]string{"truncateLength": strconv.Itoa(r.length)}
		return func(value any) any { return cut(value, r.length) }
	case r.hash != nil:
		return func(value any) any { return cut(r.digest(value), declared) }
	}
	stars := any(strings.Repeat("*", r.length))
	return func(any) any { return stars }
}

// cut returns the first n characters of a string or the first n bytes of a byte slice.
func cut(value any, n int) any {
	switch v := value.(type) {
	case []byte:
		return v[:min(n, len(v))]
	case string:
		for at := range v {
			if n--; n < 0 {
				return v[:at]
			}
		}
	}
	return value
}

// digest returns the salted hash of a string in hexadecimal, or nil for nil.
func (r *MaskRule) digest(value any) any {
	text, ok := value.(string)
	if !ok {
		return nil
	}
	input := []byte(text)
	if r.serialized {
		input = javaString(text)
	}
	h := r.hash()
	h.Write([]byte(r.salt))
	h.Write(input)
	return hex.EncodeToString(h.Sum(nil))
}

// javaString returns a string as Java's ObjectOutputStream writes it, in modified UTF-8.
func javaString(text string) []byte {
	var body []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit >= 1 && unit < 0x80:
			body = append(body, byte(unit))
		case unit < 0x800:
			body = append(body, 0xc0|byte(unit>>6), 0x80|byte(unit)&0x3f)
		default:
			body = append(body, 0xe0|byte(unit>>12), 0x80|byte(unit>>6)&0x3f, 0x80|byte(unit)&0x3f)
		}
	}
	header := []byte{0xac, 0xed, 0, 5}
	if len(body) > math.MaxUint16 {
		return append(binary.BigEndian.AppendUint64(append(header, 0x7c), uint64(len(body))), body...)
	}
	return append(binary.BigEndian.AppendUint16(append(header, 0x74), uint16(len(body))), body...)
}
