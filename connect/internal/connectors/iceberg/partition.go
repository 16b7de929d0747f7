package iceberg

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
)

// firstPartitionID is the ID of a table's first partition field.
const firstPartitionID = 1000

// spec is a partition specification.
type spec struct {
	ID     int         `json:"spec-id"`
	Fields []specField `json:"fields"`
}

type specField struct {
	SourceID  int    `json:"source-id"`
	FieldID   int    `json:"field-id"`
	Name      string `json:"name"`
	Transform string `json:"transform"`
}

// transform derives a partition value from a value that is not null. The result may be nil.
type transform struct {
	result *dataType
	apply  func(value []byte) []byte
}

// newTransform returns a transform, such as day or bucket[16], for a source type.
func newTransform(text string, source *dataType) (transform, error) {
	name, argument, _ := strings.Cut(strings.TrimSuffix(text, "]"), "[")
	n, _ := strconv.ParseInt(argument, 10, 32) // 0 is invalid
	result := &dataType{kind: kindInt}
	switch {
	case source.isNested():
	case name == "identity":
		return transform{source, func(v []byte) []byte { return v }}, nil
	case name == "void":
		return transform{source, func([]byte) []byte { return nil }}, nil
	case name == "bucket" && n > 0 && source.kind != kindBoolean && !source.isFloat():
		return transform{result, func(v []byte) []byte { return int32Value(int64(bucketHash(source, v)&math.MaxInt32) % n) }}, nil
	case name == "truncate" && n > 0 && slices.Contains([]string{kindInt, kindLong, kindDecimal, kindString, kindBinary}, source.kind):
		return transform{source, func(v []byte) []byte { return truncate(source, v, n) }}, nil
	case source.hasDate() && (name == "year" || name == "month" || name == "day" || name == "hour" && source.kind != kindDate):
		if name == "day" {
			result.kind = kindDate
		}
		return transform{result, func(v []byte) []byte { return int32Value(sinceEpoch(name, source, integerOf(v))) }}, nil
	}
	return transform{}, fmt.Errorf("the partition transform %s is not supported for the type %s", text, source)
}

// floorMod returns the remainder that is not negative.
func floorMod(n, divisor int64) int64 {
	if n %= divisor; n < 0 {
		n += divisor
	}
	return n
}

// sinceEpoch returns the number of whole years, months, days or hours from 1970 to a date or a
// timestamp.
func sinceEpoch(unit string, source *dataType, n int64) int64 {
	t := time.UnixMicro(n).UTC()
	if source.kind == kindDate {
		t = time.Unix(n*secondsInDay, 0).UTC()
	}
	years, seconds := int64(t.Year()-1970), int64(secondsInDay)
	switch unit {
	case "year":
		return years
	case "month":
		return 12*years + int64(t.Month()-1)
	case "hour":
		seconds = 60 * 60
	}
	return (t.Unix() - floorMod(t.Unix(), seconds)) / seconds
}

func truncate(t *dataType, v []byte, width int64) []byte {
	switch t.kind {
	case kindInt, kindLong:
		return int64Value(integerOf(v) - floorMod(integerOf(v), width))[:len(v)]
	case kindDecimal:
		n := sdk.FromTwosComplement(v)
		return sdk.TwosComplement(n.Sub(n, new(big.Int).Mod(n, big.NewInt(width))))
	case kindBinary:
		return v[:min(int64(len(v)), width)]
	}
	end := 0
	for ; width > 0 && end < len(v); width-- {
		_, size := utf8.DecodeRune(v[end:])
		end += size
	}
	return v[:end]
}

// bucketHash returns the 32-bit x86 MurmurHash3 of a value, with the seed 0.
func bucketHash(t *dataType, v []byte) (h uint32) {
	if t.isInteger() { // promoting int to long must not change the bucket
		v = int64Value(integerOf(v))
	}
	scramble := func(k uint32) uint32 { return bits.RotateLeft32(k*0xcc9e2d51, 15) * 0x1b873593 }
	size := uint32(len(v))
	for ; len(v) >= 4; v = v[4:] {
		h = bits.RotateLeft32(h^scramble(binary.LittleEndian.Uint32(v)), 13)*5 + 0xe6546b64
	}
	var tail [4]byte
	copy(tail[:], v)
	h ^= scramble(binary.LittleEndian.Uint32(tail[:])) ^ size
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}

// partitionTerm is an element of a partition-by property, such as bucket(id, 16).
type partitionTerm struct{ column, name, transform string }

// parsePartitionBy parses a comma-separated list of columns and transforms.
func parsePartitionBy(text string) (terms []partitionTerm, err error) {
	depth := 0
	separates := func(r rune) bool {
		depth += strings.Count(string(r), "(") - strings.Count(string(r), ")")
		return r == ',' && depth == 0
	}
	for part := range strings.FieldsFuncSeq(text, separates) {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		term, ok := parseTerm(part)
		if !ok {
			return nil, fmt.Errorf("invalid partition field %q: must be a column, year(column), month(column), day(column), hour(column), bucket(column, N) or truncate(column, N)", part)
		}
		terms = append(terms, term)
	}
	return terms, nil
}

func parseTerm(text string) (partitionTerm, bool) {
	name, arguments, isCall := strings.Cut(text, "(")
	if !isCall {
		return partitionTerm{text, text, "identity"}, !strings.ContainsAny(text, "),")
	}
	arguments, closed := strings.CutSuffix(arguments, ")")
	column, number, hasNumber := strings.Cut(arguments, ",")
	column, name = strings.TrimSpace(column), strings.TrimSuffix(strings.ToLower(strings.TrimSpace(name)), "s")
	n, err := strconv.ParseInt(strings.TrimSpace(number), 10, 32)
	switch ok := closed && column != ""; name {
	case "year", "month", "day", "hour":
		return partitionTerm{column, column + "_" + name, name}, ok && !hasNumber
	case "bucket", "truncate":
		return partitionTerm{column, column + "_" + strings.TrimSuffix(name, "ate"), fmt.Sprintf("%s[%d]", name, n)}, ok && err == nil && n > 0
	}
	return partitionTerm{}, false
}

// newSpec returns the partition specification of a new table.
func newSpec(partitionBy string, root *dataType, ignoreCase bool) (spec, error) {
	terms, err := parsePartitionBy(partitionBy)
	s := spec{Fields: []specField{}}
	for i, term := range terms {
		source := root.lookup(term.column, ignoreCase)
		if source == nil {
			return s, fmt.Errorf("the record has no value for the partition column %s", term.column)
		}
		if _, err := newTransform(term.transform, source.Type); err != nil {
			return s, fmt.Errorf("column %s: %w", term.column, err)
		}
		s.Fields = append(s.Fields, specField{source.ID, firstPartitionID + i, term.name, term.transform})
	}
	return s, err
}
