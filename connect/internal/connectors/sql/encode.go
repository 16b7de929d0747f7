package sql

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
)

// roundingKey is the property that allows the sink to round a value that a column cannot hold.
const roundingKey = "rounding.enabled"

// encoder converts values to statement arguments for the type of their column. The servers round
// and truncate many values without an error, so the encoder checks each value first.
type encoder struct {
	*dialect
	rounds bool
}

// amount is an argument for a PostgreSQL money column. It is cast from numeric, because the text
// form of money depends on the server's locale.
type amount string

// inexact returns the error for a value that a column would alter, or nil if rounding is enabled.
func (e encoder) inexact(f *field, value any) error {
	if e.rounds {
		return nil
	}
	return fmt.Errorf("the type %s cannot hold %.60v exactly: change the type of the column, or set %s=true", f, fmt.Sprint(value), roundingKey)
}

// argument converts a value for a column.
func (e encoder) argument(f *field, s *sdk.Schema, value any) (any, error) {
	if !f.list && isVerbatim(f, s, value) {
		return value, nil
	}
	if list, ok := value.([]any); ok && f.list {
		return e.array(f, s, list)
	}
	if text, ok := value.(string); ok && f.list { // sql-source reads an array as its text
		return text, nil
	}
	return e.scalar(f, s, value)
}

// isVerbatim reports whether a value needs no conversion. It spares the most common values an allocation.
func isVerbatim(f *field, s *sdk.Schema, value any) bool {
	switch v := value.(type) {
	case int64:
		return f.kind == integerKind
	case string:
		fits := f.length == 0 || len(v) <= f.length
		isTime := s != nil && s.Name == debeziumZoned
		return f.kind == textKind && !f.padded && fits && !isTime
	}
	return false
}

func (e encoder) scalar(f *field, s *sdk.Schema, value any) (any, error) {
	if s == nil {
		s = &sdk.Schema{}
	}
	value, err := meaning(f, s, value)
	if err != nil {
		return nil, err
	}
	switch v := value.(type) {
	case nil:
		return nil, nil
	case bool:
		if f.kind >= bitsKind && f.kind <= float64Kind { // a bit or a number
			return map[bool]int64{true: 1}[v], nil
		}
		return v, nil
	case int64:
		if f.kind == intervalKind && s.Name == debeziumDuration {
			return e.interval(f, v)
		}
		return e.number(f, v)
	case float32, float64:
		return e.number(f, v)
	case sdk.Decimal:
		if s.Type == sdk.Float64 && e.storesFloats(f) { // see sdk.InferForColumns
			float, isFloat := sdk.PrintedFloat(v)
			if isFloat {
				return e.number(f, float)
			}
		}
		return e.number(f, v)
	case moment:
		return e.moment(f, v)
	case time.Duration:
		if fitted := v.Truncate(f.unit()); fitted != v {
			return longTime(fitted), e.inexact(f, longTime(v))
		}
		return longTime(v), nil
	case string:
		return e.text(f, s, v)
	case []byte:
		return e.bytes(f, s, v)
	}
	return e.composite(f, s, value)
}

// unit returns the precision of a time column.
func (f *field) unit() time.Duration {
	unit := time.Nanosecond
	if f.scaled && f.kind >= timeKind && f.kind <= intervalKind {
		for range 9 - f.scale {
			unit *= 10
		}
	}
	return unit
}

func (e encoder) interval(f *field, micros int64) (any, error) {
	fitted := micros - micros%f.unit().Microseconds()
	text := fmt.Sprintf("%d seconds %d microseconds", fitted/1e6, fitted%1e6)
	if hours := fitted / 3600e6; hours != 0 { // older servers limit each field to 32 bits
		text = fmt.Sprintf("%d hours %+d seconds %+d microseconds", hours, fitted%3600e6/1e6, fitted%1e6)
	}
	if fitted != micros {
		return text, e.inexact(f, fmt.Sprint(micros, " microseconds"))
	}
	return text, nil
}

// mysqlYearMax is the last year of MariaDB and MySQL.
const mysqlYearMax = 9999

func (e encoder) moment(f *field, m moment) (any, error) {
	fitted := m
	temporal := f.kind == dateKind || f.kind == timestampKind
	switch year := e.local(m.at).Year(); {
	case e.name != "mysql" || !temporal:
	case m.infinite > 0 || m.infinite == 0 && year > mysqlYearMax:
		return "9999-12-31", e.inexact(f, e.timeText(m))
	case m.infinite < 0 || year < 1:
		return "1000-01-01", e.inexact(f, e.timeText(m))
	}
	switch local := e.local(m.at); {
	case m.infinite != 0:
	case f.kind == timeKind || f.kind == intervalKind:
		return nil, fmt.Errorf("the type %s cannot hold a date", f)
	case m.date:
	case f.kind == dateKind:
		year, month, day := local.Date()
		fitted = moment{at: time.Date(year, month, day, 0, 0, 0, 0, time.UTC), date: true}
		if !local.Equal(time.Date(year, month, day, 0, 0, 0, 0, local.Location())) {
			return e.timeText(fitted), e.inexact(f, e.timeText(m))
		}
	default:
		if fitted.at = m.at.Truncate(f.unit()); !fitted.at.Equal(m.at) {
			return e.timeText(fitted), e.inexact(f, e.timeText(m))
		}
	}
	return e.timeText(fitted), nil
}

var (
	// fractionPattern matches the fraction of a second, without trailing zeros.
	fractionPattern = regexp.MustCompile(`:\d\d\.(\d*[1-9])|\.(\d*[1-9])0*S`)
	// clockPattern matches a time of day after a date, unless it is midnight.
	clockPattern = regexp.MustCompile(`\d[T ][0:.]*[1-9][\d:.]*`)
)

func (e encoder) text(f *field, s *sdk.Schema, text string) (any, error) {
	switch f.kind {
	case textKind:
		if f.padded {
			text = strings.TrimRight(text, " ")
		}
		if f.length > 0 && len(text) > f.length && utf8.RuneCountInString(text) > f.length { // the servers cut off spaces
			return nil, fmt.Errorf("the value is too long for the type %s", f)
		}
	case bytesKind:
		return e.bytes(f, s, []byte(text))
	case integerKind, decimalKind, moneyKind, affinityKind, float32Kind, float64Kind:
		if d, ok := decimalOf(text); ok {
			return e.number(f, d)
		}
	case dateKind:
		if clockPattern.MatchString(text) && strings.Contains(text, ":") {
			return text, e.inexact(f, text)
		}
	case timeKind, timestampKind, intervalKind:
		if m := fractionPattern.FindStringSubmatch(text); m != nil && len(m[1]+m[2]) > int(f.scale) {
			return text, e.inexact(f, text)
		}
		if s.Name == debeziumZonedTime && f.typeName == "time" {
			return strings.TrimSuffix(text, "Z"), nil
		}
	case jsonKind:
		if e.name == "mysql" {
			return text, e.jsonNumbers(f, text)
		}
	case hstoreKind:
		if members, err := sdk.ParseJSON([]byte(text)); err == nil {
			return hstoreText(members)
		}
	}
	return text, nil
}

func (e encoder) bytes(f *field, s *sdk.Schema, b []byte) (any, error) {
	if b == nil { // the drivers write a nil slice as NULL
		b = []byte{}
	}
	switch {
	case f.kind == bitsKind && s.Name == debeziumBits:
		b = slices.Clone(b)
		slices.Reverse(b) // Debezium's bytes are in little-endian order
		if !e.numbered {
			return b, nil
		}
		digits := strings.TrimLeft(new(big.Int).SetBytes(b).Text(2), "0")
		if f.padded {
			digits = strings.Repeat("0", max(0, f.length-len(digits))) + digits
		}
		return digits, nil
	case f.kind == bytesKind && f.padded && len(b) < f.length:
		return b, e.inexact(f, fmt.Sprint(len(b), " bytes"))
	case f.kind == bytesKind || e.name == "sqlite", e.name == "mysql" && (f.kind == bitsKind || f.kind == geometryKind):
		return b, nil
	case e.name == "mysql" && f.kind != textKind: // the type JSON rejects a binary literal
		return string(b), nil
	case f.typeName == "uuid" && len(b) == 16:
		return hex.EncodeToString(b), nil
	case !utf8.Valid(b):
		return nil, fmt.Errorf("the type %s cannot hold binary data", f)
	}
	return e.text(f, s, string(b))
}

// composite converts a struct, a map or an array for a column that is not an array.
func (e encoder) composite(f *field, s *sdk.Schema, value any) (any, error) {
	v, _ := value.(*sdk.Struct)
	switch {
	case f.kind == hstoreKind:
		return hstoreText(sdk.Plain(value))
	case v != nil && f.kind == pointKind && s.Name == debeziumPoint:
		return fmt.Sprintf("(%v,%v)", v.Get("x"), v.Get("y")), nil
	case v != nil && f.kind == geometryKind && strings.HasPrefix(s.Name, debeziumGeometry):
		wkb, _ := v.Get("wkb").([]byte)
		srid, _ := v.Get("srid").(int32)
		if e.numbered {
			return fmt.Sprintf("SRID=%d;%X", srid, wkb), nil
		}
		return append(binary.LittleEndian.AppendUint32(nil, uint32(srid)), wkb...), nil
	}
	value, err := withDecimals(value)
	if err != nil {
		return nil, err
	}
	b, err := sdk.JSON{TimesAsText: true}.Append(nil, sdk.Data{Schema: s, Value: value})
	if err != nil {
		return nil, err
	}
	return e.text(f, s, string(b))
}

// withDecimals converts the VariableScaleDecimal elements of an array, so that they become numbers
// in JSON.
func withDecimals(value any) (out any, err error) {
	switch v := value.(type) {
	case *sdk.Struct:
		if v != nil && v.Schema.Name == debeziumDecimal {
			return variableDecimal(v)
		}
	case []any:
		list := make([]any, len(v))
		for i := 0; i < len(v) && err == nil; i++ {
			list[i], err = withDecimals(v[i])
		}
		return list, err
	}
	return value, nil
}

// quoted quotes an element of a PostgreSQL array or hstore.
func quoted(text string) string {
	return `"` + strings.ReplaceAll(strings.ReplaceAll(text, `\`, `\\`), `"`, `\"`) + `"`
}

// array returns the text of a PostgreSQL array.
func (e encoder) array(f *field, s *sdk.Schema, list []any) (string, error) {
	var elem *sdk.Schema
	if s != nil {
		elem = s.Elem
	}
	parts := make([]string, len(list))
	for i, value := range list {
		if inner, ok := value.([]any); ok && f.kind != jsonKind {
			var err error
			if parts[i], err = e.array(f, elem, inner); err != nil {
				return "", err
			}
			continue
		}
		out, err := e.scalar(f, elem, value)
		if err != nil {
			return "", fmt.Errorf("element %d: %w", i+1, err)
		}
		switch v := out.(type) {
		case nil:
			parts[i] = "NULL"
		case []byte:
			parts[i] = quoted(`\x` + hex.EncodeToString(v))
		default:
			parts[i] = quoted(fmt.Sprint(v))
		}
	}
	if f.typeName == "box" { // the only built-in type with another delimiter
		return "{" + strings.Join(parts, ";") + "}", nil
	}
	return "{" + strings.Join(parts, ",") + "}", nil
}

func hstoreText(value any) (any, error) {
	members, ok := value.(map[string]any)
	if !ok {
		return nil, errors.New("the type hstore requires a map or a JSON object")
	}
	var parts []string
	for _, name := range sdk.SortedKeys(members) {
		text, err := sdk.Cast(members[name], sdk.String)
		switch {
		case err != nil:
			return nil, err
		case text == nil:
			parts = append(parts, quoted(name)+"=>NULL")
		default:
			parts = append(parts, quoted(name)+"=>"+quoted(text.(string)))
		}
	}
	return strings.Join(parts, ","), nil
}
