package binlog

import (
	"fmt"
	"math"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// ColumnType is the storage type of a column.
type ColumnType byte

// Storage types. The types whose names end with 1 have the format of MySQL 5.5.
const (
	TypeTiny              ColumnType = 1
	TypeShort             ColumnType = 2
	TypeLong              ColumnType = 3
	TypeFloat             ColumnType = 4
	TypeDouble            ColumnType = 5
	TypeTimestamp1        ColumnType = 7
	TypeLongLong          ColumnType = 8
	TypeInt24             ColumnType = 9
	TypeDate              ColumnType = 10
	TypeTime1             ColumnType = 11
	TypeDatetime1         ColumnType = 12
	TypeYear              ColumnType = 13
	TypeVarchar           ColumnType = 15
	TypeBit               ColumnType = 16
	TypeTimestamp         ColumnType = 17
	TypeDatetime          ColumnType = 18
	TypeTime              ColumnType = 19
	TypeCompressedBlob    ColumnType = 140
	TypeCompressedVarchar ColumnType = 141
	TypeVector            ColumnType = 242
	TypeJSON              ColumnType = 245
	TypeDecimal           ColumnType = 246
	TypeEnum              ColumnType = 247
	TypeSet               ColumnType = 248
	TypeBlob              ColumnType = 252
	TypeString            ColumnType = 254
	TypeGeometry          ColumnType = 255
)

// Value is the value of a column.
type Value struct {
	Null bool
	// Invalid marks a date that is not in the calendar, such as 0000-00-00.
	Invalid bool
	// Int holds an integer, a year, the bits of a BIT or a SET, the index of an ENUM, the bits of a
	// float64, or microseconds. Dates count from the epoch.
	Int int64
	// Bytes holds a string, a geometry or a vector, or the text of a decimal or of JSON.
	Bytes []byte
}

// parseMeta reads the column's entry in the metadata of a table map.
func (c *Column) parseMeta(meta *wire.Cursor) error {
	lengthBytes := func(longest uint64) int { return 1 + int(min(longest>>8, 1)) }
	switch c.Type {
	case TypeTiny:
		c.size = 1
	case TypeShort:
		c.size = 2
	case TypeInt24:
		c.size = 3
	case TypeLong:
		c.size = 4
	case TypeLongLong:
		c.size = 8
	case TypeYear, TypeDate, TypeTime1, TypeDatetime1, TypeTimestamp1:
	case TypeFloat, TypeDouble, TypeBlob, TypeCompressedBlob, TypeGeometry, TypeJSON, TypeVector:
		c.size = int(meta.Uint(1))
	case TypeTime, TypeDatetime, TypeTimestamp:
		if c.Scale = int(meta.Uint(1)); c.Scale > 6 {
			meta.Fail()
		}
	case TypeVarchar, TypeCompressedVarchar:
		c.size = lengthBytes(meta.Uint(2))
	case TypeBit:
		c.size = int(min(meta.Uint(1), 1) + meta.Uint(1))
	case TypeDecimal:
		c.size, c.Scale = int(meta.Uint(1)), int(meta.Uint(1))
	case TypeString: // the first byte has the real type, and two inverted bits of the length
		first, size := meta.Uint(1), meta.Uint(1)
		if real := ColumnType(first); real == TypeEnum || real == TypeSet {
			c.Type, c.size = real, int(size)
		} else {
			c.size = lengthBytes(size | (first&0x30^0x30)<<4)
		}
	default:
		return fmt.Errorf("the storage type %d is not supported", c.Type)
	}
	return nil
}

func (c *Column) decode(in *wire.Cursor, v *Value) {
	switch c.Type {
	case TypeTiny, TypeShort, TypeInt24, TypeLong, TypeLongLong:
		if v.Int = int64(in.Uint(c.size)); !c.Unsigned {
			v.Int = v.Int << (64 - 8*c.size) >> (64 - 8*c.size)
		}
	case TypeVarchar, TypeString, TypeBlob, TypeGeometry, TypeVector:
		v.Bytes = in.Take(int(in.Uint(c.size)))
	case TypeCompressedBlob, TypeCompressedVarchar:
		v.Bytes = uncompress(in, in.Take(int(in.Uint(c.size))))
	case TypeJSON:
		var ok bool
		if v.Bytes, ok = jsonText(in.Take(int(in.Uint(c.size)))); !ok {
			in.Fail()
		}
	case TypeFloat:
		v.Int = int64(math.Float64bits(float64(math.Float32frombits(uint32(in.Uint(4))))))
	case TypeDouble, TypeEnum, TypeSet:
		v.Int = int64(in.Uint(c.size))
	case TypeBit:
		v.Int = int64(in.BigEndian(c.size))
	case TypeDecimal:
		v.Bytes = appendDecimal(make([]byte, 0, c.size+3), in, c.size, c.Scale)
	case TypeYear:
		if v.Int = int64(in.Uint(1)); v.Int != 0 {
			v.Int += 1900
		}
	default:
		c.decodeTime(in, v)
	}
}

// uncompress returns the value of a MariaDB column that has the attribute COMPRESSED.
func uncompress(in *wire.Cursor, b []byte) []byte {
	if len(b) == 0 || b[0] == 0 {
		return b[min(1, len(b)):]
	}
	b, err := inflate(b)
	if err != nil {
		in.Fail()
	}
	return b
}

func (c *Column) decodeTime(in *wire.Cursor, v *Value) {
	fractionBytes := (c.Scale + 1) / 2
	unit := [...]int64{0, 10000, 100, 1}[fractionBytes]
	switch c.Type {
	case TypeDate:
		n := int(in.Uint(3))
		*v = DateValue(n>>9, n>>5&15, n&31, 0)
	case TypeDatetime:
		n := int64(in.BigEndian(5)) - 1<<39
		months := int(n >> 22)
		*v = DateValue(months/13, months%13, int(n>>17&31), clock(n&(1<<17-1))+unit*int64(in.BigEndian(fractionBytes)))
	case TypeTimestamp:
		v.Int = int64(in.BigEndian(4))*1e6 + unit*int64(in.BigEndian(fractionBytes))
		v.Invalid = v.Int == 0
	case TypeTime: // one signed number that includes the fraction
		shift := 8 * fractionBytes
		n, sign := int64(in.BigEndian(3+fractionBytes))-1<<(23+shift), int64(1)
		if n < 0 {
			n, sign = -n, -1
		}
		v.Int = sign * (clock(n>>shift) + unit*(n&(1<<shift-1)))
	case TypeTimestamp1:
		v.Int = int64(in.Uint(4)) * 1e6
		v.Invalid = v.Int == 0
	case TypeTime1:
		v.Int = decimalClock(int64(in.Uint(3)) << 40 >> 40)
	case TypeDatetime1:
		n := int64(in.Uint(8))
		date := int(n / 1e6)
		*v = DateValue(date/10000, date/100%100, date%100, decimalClock(n%1e6))
	}
}

// clock converts hours, minutes and seconds in bit fields to microseconds.
func clock(n int64) int64 { return (n>>12*3600 + n>>6&63*60 + n&63) * 1e6 }

// decimalClock converts the digits HHMMSS to microseconds.
func decimalClock(n int64) int64 { return (n/10000*3600 + n/100%100*60 + n%100) * 1e6 }

// DateValue returns the value of a date and a time of day. Different invalid dates have different
// values.
func DateValue(year, month, day int, micros int64) Value {
	t := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	if month < 1 || month > 12 || day < 1 || day > 28 && t.Day() != day {
		return Value{Invalid: true, Int: int64((year*13+month)*32+day)*86400e6 + micros}
	}
	return Value{Int: t.UnixMicro() + micros}
}

// appendDecimal appends the text of a packed decimal. The format has groups of nine digits in four
// bytes, and a shorter group at each end.
func appendDecimal(to []byte, in *wire.Cursor, precision, scale int) []byte {
	const group = 9
	if len(in.B) == 0 || scale > precision {
		in.Fail()
		return to
	}
	negative, first := in.B[0]&0x80 == 0, true
	if negative {
		to = append(to, '-')
	}
	appendGroup := func(digits int) {
		if digits == 0 {
			return
		}
		size := [...]int{0, 1, 1, 2, 2, 3, 3, 4, 4, 4}[digits]
		n := in.BigEndian(size)
		if first {
			n, first = n^1<<(8*size-1), false
		}
		if negative {
			n ^= 1<<(8*size) - 1
		}
		to = append(to, "000000000"[:digits]...)
		for i := 1; i <= digits; i, n = i+1, n/10 {
			to[len(to)-i] = '0' + byte(n%10)
		}
	}
	start := len(to)
	appendGroup((precision - scale) % group)
	for range (precision - scale) / group {
		appendGroup(group)
	}
	zeros := start
	for zeros < len(to) && to[zeros] == '0' {
		zeros++
	}
	if to = append(to[:start], to[zeros:]...); len(to) == start {
		to = append(to, '0')
	}
	if scale > 0 {
		to = append(to, '.')
	}
	for range scale / group {
		appendGroup(group)
	}
	appendGroup(scale % group)
	return to
}
