package binlog

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
	"github.com/moldau/moldau/connect/sdk"
)

// The types of MySQL's binary JSON format.
const (
	jsonSmallObject = iota
	jsonLargeObject
	jsonSmallArray
	jsonLargeArray
	jsonLiteral
	jsonInt16
	jsonUint16
	jsonInt32
	jsonUint32
	jsonInt64
	jsonUint64
	jsonDouble
	jsonString
	jsonOpaque = 15
)

const (
	// jsonDepthMax exceeds the nesting depth that the server accepts.
	jsonDepthMax = 128
	// jsonGrowthMax is the maximum ratio of the text to its binary form. Only entries that overlap can
	// exceed it.
	jsonGrowthMax = 16
)

// jsonPrinter converts binary JSON to text without spaces.
type jsonPrinter struct {
	out    []byte
	limit  int
	failed bool
}

func jsonText(b []byte) (text []byte, ok bool) {
	if len(b) == 0 { // the implicit default of a NOT NULL column
		return []byte("null"), true
	}
	p := jsonPrinter{out: make([]byte, 0, len(b)), limit: jsonGrowthMax*len(b) + 1024}
	p.value(b[0], b[1:], 0)
	return p.out, !p.failed
}

func (p *jsonPrinter) value(kind byte, b []byte, depth int) {
	if p.failed = p.failed || depth > jsonDepthMax || len(p.out) > p.limit; p.failed {
		return
	}
	c := wire.Cursor{B: b}
	switch kind {
	case jsonSmallObject, jsonLargeObject, jsonSmallArray, jsonLargeArray:
		p.container(kind, &c, depth)
	case jsonLiteral:
		p.out = append(p.out, [...]string{"null", "true", "false"}[min(c.Uint(1), 2)]...)
	case jsonInt16:
		p.out = strconv.AppendInt(p.out, int64(int16(c.Uint(2))), 10)
	case jsonInt32:
		p.out = strconv.AppendInt(p.out, int64(int32(c.Uint(4))), 10)
	case jsonInt64:
		p.out = strconv.AppendInt(p.out, int64(c.Uint(8)), 10)
	case jsonUint16, jsonUint32, jsonUint64:
		p.out = strconv.AppendUint(p.out, c.Uint(2<<((kind-jsonUint16)/2)), 10)
	case jsonDouble:
		p.out, _ = sdk.JSON{}.Append(p.out, sdk.Data{Value: math.Float64frombits(c.Uint(8))}) // a float64 is valid
	case jsonString:
		p.out = sdk.AppendQuoted(p.out, string(jsonBytes(&c)))
	case jsonOpaque:
		p.opaque(ColumnType(c.Uint(1)), &wire.Cursor{B: jsonBytes(&c)})
	default:
		c.Fail()
	}
	p.failed = p.failed || c.Failed
}

func jsonBytes(c *wire.Cursor) []byte {
	size, n := binary.Uvarint(c.B)
	if n <= 0 {
		c.Fail()
	}
	c.Take(n)
	return c.Take(int(size))
}

// container prints an object or an array. Its entries hold small values, and the offsets of keys
// and of other values.
func (p *jsonPrinter) container(kind byte, c *wire.Cursor, depth int) {
	width, object, brackets := 2<<(kind&1), kind <= jsonLargeObject, "[]"
	whole := c.B
	at := func(offset uint64) []byte { return whole[min(offset, uint64(len(whole))):] }
	count := int(c.Uint(width))
	c.Take(width)
	var keys wire.Cursor
	if object {
		keys.B, brackets = c.Take(count*(width+2)), "{}"
	}
	p.out = append(p.out, brackets[0])
	for i := 0; i < count && !c.Failed && !p.failed; i++ {
		if i > 0 {
			p.out = append(p.out, ',')
		}
		if object {
			key := wire.Cursor{B: at(keys.Uint(width))}
			p.out = append(sdk.AppendQuoted(p.out, string(key.Take(int(keys.Uint(2))))), ':')
			p.failed = key.Failed
		}
		inner := byte(c.Uint(1))
		if inner >= jsonLiteral && inner <= jsonUint16 || width == 4 && (inner == jsonInt32 || inner == jsonUint32) {
			p.value(inner, c.Take(width), depth+1)
		} else {
			p.value(inner, at(c.Uint(width)), depth+1)
		}
	}
	p.out = append(p.out, brackets[1])
}

// opaque prints a value of a SQL type as the server does.
func (p *jsonPrinter) opaque(t ColumnType, c *wire.Cursor) {
	switch t {
	case TypeDecimal:
		precision, scale := int(c.Uint(1)), int(c.Uint(1))
		p.out = appendDecimal(p.out, c, precision, scale)
	case TypeTime1:
		n, sign := int64(c.Uint(8)), ""
		if n < 0 {
			n, sign = -n, "-"
		}
		p.out = fmt.Appendf(p.out, `"%s%02d:%02d:%02d.%06d"`, sign, n>>36, n>>30&63, n>>24&63, n&(1<<24-1))
	case TypeDate, TypeDatetime1, TypeTimestamp1:
		n := c.Uint(8)
		p.out = fmt.Appendf(p.out, `"%04d-%02d-%02d`, n>>46/13, n>>46%13, n>>41&31)
		if t != TypeDate {
			p.out = fmt.Appendf(p.out, " %02d:%02d:%02d.%06d", n>>36&31, n>>30&63, n>>24&63, n&(1<<24-1))
		}
		p.out = append(p.out, '"')
	default:
		p.out = fmt.Appendf(p.out, `"base64:type%d:%s"`, t, base64.StdEncoding.EncodeToString(c.B))
	}
	p.failed = p.failed || c.Failed
}
