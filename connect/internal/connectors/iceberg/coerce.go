package iceberg

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/logical"
)

const (
	// numberTextMax is the maximum length of a string that is parsed as a number, and the maximum
	// size of its exponent.
	numberTextMax = 400
	// daysMax limits the number in a date or timestamp column, so that no multiplication overflows.
	daysMax = 4_000_000
)

var errRange = errors.New("the value is out of range")

var errBareNumber = errors.New("a number is not a date or a time without a unit: use the transform " +
	"TimestampConverter, or set " + numericKey + "=true if dates are days and times are milliseconds")

// isBareNumber reports whether a date or time column receives a number whose schema gives no unit.
func (t *dataType) isBareNumber(d sdk.Data) bool {
	_, isText := d.Value.(string)
	isTemporal := t.hasDate() || t.kind == kindTime
	if !isTemporal || isText || tabular.HasUnit(d.Schema) {
		return false
	}
	_, isNumber := decimalOf(d.Value)
	return isNumber
}

// coerce rewrites the representations that Iceberg's Java sink accepts to the Go types that package
// tabular converts. It loses no information that the column can hold.
func (t *dataType) coerce(d sdk.Data) (sdk.Data, error) {
	text, isText := d.Value.(string)
	var err error
	switch {
	case t.hasDate() || t.kind == kindTime:
		if isText {
			return t.parseTime(d, text)
		}
		return t.timeOfNumber(d)
	case !isText:
	case t.kind == kindBoolean:
		if isTrue := strings.EqualFold(text, "true"); isTrue || strings.EqualFold(text, "false") {
			d.Value = isTrue
		}
	case t.kind == kindBinary || t.kind == kindFixed:
		d.Value, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		if err != nil {
			return d, errors.New("the string is not in base64")
		}
	case t.isFloat() && (text == "NaN" || strings.TrimLeft(text, "+-") == "Infinity"):
		if f, err := strconv.ParseFloat(text, 64); err == nil {
			d.Value = f
		}
	case t.isFloat() || t.kind == kindDecimal:
		if n, ok := decimalOf(strings.TrimSpace(text)); ok {
			d.Value = sdk.Decimal(n)
		}
	}
	return d, nil
}

// decimalOf returns a number, or a string that holds a number, as a decimal.
func decimalOf(value any) (d logical.Decimal, ok bool) {
	var text string
	switch v := value.(type) {
	case sdk.Decimal:
		return logical.Decimal(v), true
	case int8, int16, int32, int64:
		n, _ := sdk.Cast(v, sdk.Int64) // every integer fits
		return logical.Decimal{Unscaled: big.NewInt(n.(int64))}, true
	case float32:
		text = strconv.FormatFloat(float64(v), 'e', -1, 32)
	case float64:
		text = strconv.FormatFloat(v, 'e', -1, 64)
	case string:
		text = v
	default: // spares each timestamp the cost of a parse error
		return d, false
	}
	if len(text) > numberTextMax {
		return d, false
	}
	d, err := logical.ParseDecimal(text)
	if err != nil || d.Scale > numberTextMax || d.Scale < -numberTextMax {
		return d, false
	}
	d, err = d.Rescale(max(d.Scale, 0))
	return d, err == nil
}

// timeOfNumber interprets a number whose schema gives no unit: as days in a date column, and as
// milliseconds otherwise.
func (t *dataType) timeOfNumber(d sdk.Data) (sdk.Data, error) {
	n, ok := decimalOf(d.Value)
	if !ok || tabular.HasUnit(d.Schema) {
		return d, nil
	}
	n, dropped := n.Truncate(0)
	limit := int64(daysMax)
	if t.kind != kindDate {
		limit *= secondsInDay * 1000
	}
	switch {
	case dropped != logical.Nothing:
		return d, tabular.ErrInexact
	case n.Unscaled.CmpAbs(big.NewInt(limit)) > 0:
		return d, errRange
	}
	units := n.Unscaled.Int64()
	switch {
	case t.kind == kindDate:
		return sdk.Data{Value: time.Unix(units*secondsInDay, 0)}, nil
	case t.kind != kindTime:
		return sdk.Data{Value: time.UnixMilli(units)}, nil
	case units < 0 || units >= secondsInDay*1000:
		return d, errRange
	}
	return sdk.Data{Schema: sdk.TimeSchema(), Value: time.UnixMilli(units)}, nil
}

// errOffset accompanies the local time of a string whose offset the column cannot hold.
var errOffset = fmt.Errorf("%w by dropping its offset from UTC", tabular.ErrInexact)

// parseTime parses an ISO 8601 string. It returns d if the string has another form.
func (t *dataType) parseTime(d sdk.Data, text string) (sdk.Data, error) {
	if t.kind == kindTime {
		for _, layout := range [...]string{time.TimeOnly, "15:04"} {
			if at, err := time.Parse(layout, text); err == nil {
				return sdk.Data{Schema: sdk.TimeSchema(), Value: at.AddDate(1970, 0, 0)}, nil
			}
		}
		return d, nil
	}
	if at := len(time.DateOnly); len(text) > at && text[at] == ' ' {
		text = text[:at] + "T" + text[at+1:]
	}
	text = strings.ToUpper(text)
	for _, layout := range timestampLayouts {
		at, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		if _, offset := at.Zone(); t.kind != kindTimestampTZ && offset != 0 {
			return sdk.Data{Value: at.Add(time.Duration(offset) * time.Second)}, errOffset
		}
		return sdk.Data{Value: at}, nil
	}
	return d, nil
}

// timestampLayouts lists the forms of a timestamp. The seconds may have a fraction.
var timestampLayouts = [...]string{
	time.RFC3339, "2006-01-02T15:04:05", time.DateOnly, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07",
	"2006-01-02T15:04", "2006-01-02T15:04Z07:00", "2006-01-02T15:04Z0700", "2006-01-02T15:04Z07",
}

// round returns the value that Iceberg's Java sink stores if a column cannot hold d exactly. It rounds
// a decimal half up and a floating-point number to the nearest value, and truncates other types.
func (t *dataType) round(d sdk.Data) sdk.Data {
	if coerced, err := t.coerce(d); err == nil || errors.Is(err, errOffset) {
		d = coerced
	}
	n, isNumber := decimalOf(d.Value)
	switch {
	case t.kind == kindTime && (!isNumber || tabular.HasUnit(d.Schema)):
		if v, err := (&tabular.Column{Kind: tabular.Time, Scale: 9}).Convert(d); err == nil {
			return sdk.Data{Schema: sdk.TimeSchema(), Value: time.UnixMicro(v.(time.Duration).Microseconds())}
		}
	case t.hasDate() && (!isNumber || tabular.HasUnit(d.Schema)):
		unit := time.Microsecond
		if t.kind == kindDate {
			unit = secondsInDay * time.Second
		}
		if v, err := (&tabular.Column{Kind: tabular.Timestamp, Scale: 9}).Convert(d); err == nil {
			return sdk.Data{Value: v.(time.Time).Truncate(unit)}
		}
	case !isNumber:
	case t.isFloat():
		bits := 64
		if t.kind == kindFloat {
			bits = 32
		}
		if f, _ := strconv.ParseFloat(n.Plain(), bits); !math.IsInf(f, 0) { // an overflow yields infinity
			d.Value = f
			if bits == 32 {
				d.Value = float32(f)
			}
		}
	default:
		rounded, dropped := n.Truncate(int32(t.scale))
		if t.kind == kindDecimal && dropped == logical.AtLeastHalf {
			rounded.Unscaled = new(big.Int).Add(rounded.Unscaled, big.NewInt(int64(n.Unscaled.Sign())))
		}
		d.Value = sdk.Decimal(rounded)
	}
	return d
}
