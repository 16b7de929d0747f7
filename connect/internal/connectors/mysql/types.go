package mysql

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

// family groups the types that have the same representation as a binlog.Value.
type family byte

const (
	integers family = iota
	floats
	decimals
	bitFields
	labels // ENUM and SET
	dates  // DATE, DATETIME and TIMESTAMP
	times
	texts
	binaries
	addresses // UUID, INET4 and INET6
	documents
	vectors
	geometries
)

func familyOf(c *ddl.Column) family {
	switch t := c.Type; {
	case t == "POINT", t == "MULTIPOINT":
		return geometries
	case strings.HasSuffix(t, "INT"), t == "YEAR":
		return integers
	case t == "FLOAT", t == "DOUBLE":
		return floats
	case t == "DECIMAL":
		return decimals
	case t == "BIT":
		return bitFields
	case t == "ENUM", t == "SET":
		return labels
	case t == "DATE", t == "DATETIME", t == "TIMESTAMP":
		return dates
	case t == "TIME":
		return times
	case c.Charset != "":
		return texts
	case strings.HasSuffix(t, "BINARY"), strings.HasSuffix(t, "BLOB"):
		return binaries
	case t == "UUID", t == "INET4", t == "INET6":
		return addresses
	case t == "JSON":
		return documents
	case t == "VECTOR":
		return vectors
	}
	return geometries
}

// converter converts a value that is not NULL. The result does not refer to the value's bytes.
type converter func(v *binlog.Value) (any, error)

// typeOf returns the schema and the converter for a column, following Debezium's mapping.
func (s *source) typeOf(table ddl.Name, c *ddl.Column) (*sdk.Schema, converter) {
	switch familyOf(c) {
	case integers:
		return s.integer(table, c)
	case floats:
		if c.Type == "FLOAT" && c.Size == nil {
			return sdk.Required(sdk.Float32), func(v *binlog.Value) (any, error) { return float32(math.Float64frombits(uint64(v.Int))), nil }
		}
		return sdk.Required(sdk.Float64), func(v *binlog.Value) (any, error) { return math.Float64frombits(uint64(v.Int)), nil }
	case decimals:
		return s.decimal(c)
	case bitFields:
		return bitField(c.Length())
	case labels:
		return labelType(c)
	case dates, times:
		return s.temporal(c)
	case texts:
		charset := s.server.charset(c.Charset)
		return sdk.Required(sdk.String), func(v *binlog.Value) (any, error) { return charset.decode(v.Bytes) }
	case binaries:
		return s.binary(c)
	case addresses:
		return address(c.Type)
	case documents:
		return debezium.Named(sdk.String, "io.debezium.data.Json"), func(v *binlog.Value) (any, error) { return string(v.Bytes), nil }
	case vectors:
		return vector()
	}
	return geometry(c.Type == "POINT")
}

func (s *source) integer(table ddl.Name, c *ddl.Column) (*sdk.Schema, converter) {
	asInt32 := func(v *binlog.Value) (any, error) { return int32(v.Int), nil }
	switch t := c.Type; {
	case s.filter.isBoolean(table, c):
		return sdk.Required(sdk.Boolean), func(v *binlog.Value) (any, error) { return v.Int != 0, nil }
	case t == "YEAR":
		return debezium.Named(sdk.Int32, "io.debezium.time.Year"), asInt32
	case t == "TINYINT", t == "SMALLINT" && !c.Unsigned:
		return sdk.Required(sdk.Int16), func(v *binlog.Value) (any, error) { return int16(v.Int), nil }
	case t == "SMALLINT", t == "MEDIUMINT", t == "INT" && !c.Unsigned:
		return sdk.Required(sdk.Int32), asInt32
	case t == "BIGINT" && c.Unsigned && s.Config.Lower("bigint.unsigned.handling.mode") == "precise":
		return decimalSchema(20, 0), func(v *binlog.Value) (any, error) {
			return sdk.Decimal{Unscaled: new(big.Int).SetUint64(uint64(v.Int))}, nil
		}
	}
	unsigned := c.Unsigned
	return sdk.Required(sdk.Int64), func(v *binlog.Value) (any, error) {
		if unsigned && v.Int < 0 {
			return nil, errors.New("the value does not fit in int64: set bigint.unsigned.handling.mode=precise")
		}
		return v.Int, nil
	}
}

func decimalSchema(precision, scale int) *sdk.Schema {
	schema := sdk.DecimalSchema(int32(scale))
	schema.Parameters["connect.decimal.precision"] = strconv.Itoa(precision)
	return schema
}

func (s *source) decimal(c *ddl.Column) (*sdk.Schema, converter) {
	switch s.Config.Lower("decimal.handling.mode") {
	case "string":
		return sdk.Required(sdk.String), func(v *binlog.Value) (any, error) { return string(v.Bytes), nil }
	case "double":
		return sdk.Required(sdk.Float64), func(v *binlog.Value) (any, error) { return strconv.ParseFloat(string(v.Bytes), 64) }
	}
	scale := int32(c.Scale())
	return decimalSchema(c.Length(), c.Scale()), func(v *binlog.Value) (any, error) {
		d, err := sdk.ParseDecimal(string(v.Bytes))
		if err != nil {
			return nil, err
		}
		return d.Rescale(scale), nil
	}
}

func bitField(length int) (*sdk.Schema, converter) {
	if length == 1 {
		return sdk.Required(sdk.Boolean), func(v *binlog.Value) (any, error) { return v.Int != 0, nil }
	}
	schema := debezium.Named(sdk.Bytes, "io.debezium.data.Bits")
	schema.Parameters = map[string]string{"length": strconv.Itoa(length)}
	return schema, func(v *binlog.Value) (any, error) {
		return binary.LittleEndian.AppendUint64(nil, uint64(v.Int))[:min(8, (length+7)/8)], nil
	}
}

// labelType handles ENUM and SET. A value from a query has its text, and a value from the binlog has
// only its number.
func labelType(c *ddl.Column) (*sdk.Schema, converter) {
	list, isSet := c.Labels, c.Type == "SET"
	schema, escaped := debezium.Named(sdk.String, "io.debezium.data.Enum"), make([]string, len(list))
	for i, label := range list {
		escaped[i] = strings.ReplaceAll(label, ",", `\,`)
	}
	if schema.Parameters = map[string]string{"allowed": strings.Join(escaped, ",")}; isSet {
		schema.Name += "Set"
	}
	return schema, func(v *binlog.Value) (any, error) {
		n := uint64(v.Int)
		switch {
		case v.Bytes != nil || n == 0:
			return string(v.Bytes), nil
		case isSet && n>>len(list) != 0, !isSet && n > uint64(len(list)):
			return nil, fmt.Errorf("the column's definition has no value with the number %d", n)
		case !isSet:
			return list[n-1], nil
		}
		var members []string
		for i, label := range list {
			if n>>i&1 != 0 {
				members = append(members, label)
			}
		}
		return strings.Join(members, ","), nil
	}
}

// padded returns a copy of a value with the trailing zero bytes that the binlog omits.
func padded(b []byte, size int) []byte {
	out := make([]byte, max(len(b), size))
	copy(out, b)
	return out
}

func (s *source) binary(c *ddl.Column) (*sdk.Schema, converter) {
	size := 0
	if c.Type == "BINARY" {
		size = c.Length()
	}
	var encode func([]byte) string
	switch s.Config.Lower("binary.handling.mode") {
	case "base64":
		encode = base64.StdEncoding.EncodeToString
	case "base64-url-safe":
		encode = base64.URLEncoding.EncodeToString
	case "hex":
		encode = hex.EncodeToString
	default:
		return sdk.Required(sdk.Bytes), func(v *binlog.Value) (any, error) { return padded(v.Bytes, size), nil }
	}
	return sdk.Required(sdk.String), func(v *binlog.Value) (any, error) { return encode(padded(v.Bytes, size)), nil }
}

func address(kind string) (*sdk.Schema, converter) {
	return sdk.Required(sdk.String), func(v *binlog.Value) (any, error) {
		switch b := padded(v.Bytes, 16); kind {
		case "UUID":
			return binlog.FormatUUID(b), nil
		case "INET4":
			return netip.AddrFrom4([4]byte(b)).String(), nil
		default:
			return netip.AddrFrom16([16]byte(b)).String(), nil
		}
	}
}

func vector() (*sdk.Schema, converter) {
	schema := debezium.Named(sdk.Array, "io.debezium.data.FloatVector")
	schema.Elem = sdk.Required(sdk.Float32)
	return schema, func(v *binlog.Value) (any, error) {
		out := make([]any, len(v.Bytes)/4)
		for i := range out {
			out[i] = math.Float32frombits(binary.LittleEndian.Uint32(v.Bytes[4*i:]))
		}
		return out, nil
	}
}

// geometry handles the spatial types. A value is the SRID followed by little-endian WKB.
func geometry(isPoint bool) (*sdk.Schema, converter) {
	const sridBytes, pointBytes = 4, 25
	srid := sdk.Field{Name: "srid", Schema: sdk.Optional(sdk.Int32)}
	schema := debezium.Named(sdk.Object, "io.debezium.data.geometry.Geometry")
	schema.Doc, schema.Fields = "Geometry", []sdk.Field{{Name: "wkb", Schema: sdk.Required(sdk.Bytes)}, srid}
	if number := sdk.Required(sdk.Float64); isPoint {
		schema.Name, schema.Doc = "io.debezium.data.geometry.Point", "Geometry (POINT)"
		schema.Fields = []sdk.Field{{Name: "x", Schema: number}, {Name: "y", Schema: number}, {Name: "wkb", Schema: sdk.Optional(sdk.Bytes)}, srid}
	}
	return schema, func(v *binlog.Value) (any, error) {
		b, le := v.Bytes, binary.LittleEndian
		if len(b) < sridBytes || isPoint && len(b) != pointBytes {
			return nil, errors.New("the value is not a valid geometry")
		}
		out := sdk.NewStruct(schema).Set("wkb", bytes.Clone(b[sridBytes:]))
		if id := le.Uint32(b); id != 0 {
			out.Set("srid", int32(id))
		}
		if isPoint {
			out.Set("x", math.Float64frombits(le.Uint64(b[9:]))).Set("y", math.Float64frombits(le.Uint64(b[17:])))
		}
		return out, nil
	}
}
