package serde

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/internal/codec/logical"
	"github.com/moldau/moldau/internal/schema/tree"
)

// form is the readable JSON form of a bundled message type. The standard JSON mapping represents
// such a message as an object of its fields.
type form struct {
	fields []string // JSON names
	// check returns an error if the object violates the definition of the type.
	check func(object *tree.Value) error
	// format converts a valid object. It returns the object if the form cannot represent it.
	format func(object *tree.Value) tree.Value
	// parse is the inverse of format. It is nil if the type has no form other than the object.
	parse func(v *tree.Value) (object tree.Value, err error)
}

var forms = map[protoreflect.FullName]form{
	"confluent.type.Decimal": {[]string{"value", "precision", "scale"}, checkConfluentDecimal, formatConfluentDecimal, parseConfluentDecimal},
	"google.type.Decimal":    {[]string{"value"}, checkGoogleDecimal, formatGoogleDecimal, parseGoogleDecimal},
	"google.type.Money":      {[]string{"currencyCode", "units", "nanos"}, checkMoney, formatMoney, parseMoney},
	"google.type.Date":       {[]string{"year", "month", "day"}, checkDate, formatDate, parseDate},
	"google.type.TimeOfDay":  {[]string{"hours", "minutes", "seconds", "nanos"}, checkTimeOfDay, formatTimeOfDay, parseTimeOfDay},
	"google.type.DateTime": {
		[]string{"year", "month", "day", "hours", "minutes", "seconds", "nanos", "utcOffset", "timeZone"},
		func(v *tree.Value) error { return cmp.Or(checkDate(v), checkTimeOfDay(v)) }, formatDateTime, parseDateTime,
	},
	"google.type.LatLng": {[]string{"latitude", "longitude"}, checkLatLng, func(v *tree.Value) tree.Value { return *v }, nil},
}

func stringValue(text string) tree.Value { return tree.Value{Kind: tree.String, Text: text} }

// objectOf returns an object from names that alternate with strings or integers.
func objectOf(pairs ...any) tree.Value {
	v := tree.Value{Kind: tree.Object}
	for i := 0; i < len(pairs); i += 2 {
		v.Set(pairs[i].(string), stringValue(fmt.Sprint(pairs[i+1]))) // protojson accepts quoted numbers
	}
	return v
}

// numberAt returns a numeric field, or 0 if it is missing. protojson rejects other values later.
func numberAt(object *tree.Value, name string) (n float64) {
	if v := object.Get(name); v != nil {
		n, _ = strconv.ParseFloat(v.Text, 64)
	}
	return n
}

func intAt(object *tree.Value, name string) int { return int(numberAt(object, name)) }

func inRange(object *tree.Value, name string, low, high float64) error {
	if n := numberAt(object, name); !(n >= low && n <= high) {
		return fmt.Errorf("%s must be from %.0f to %.0f", name, low, high)
	}
	return nil
}

func checkLatLng(v *tree.Value) error {
	return cmp.Or(inRange(v, "latitude", -90, 90), inRange(v, "longitude", -180, 180))
}

// confluentDecimal returns the number in a confluent.type.Decimal.
func confluentDecimal(v *tree.Value) (d logical.Decimal, ok bool) {
	text, _ := v.GetString("value")
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) == 0 {
		return d, false
	}
	d, err = logical.DecimalOf(b, int32(intAt(v, "scale")))
	return d, err == nil
}

// checkConfluentDecimal rejects a value that Confluent's library would round to the precision.
func checkConfluentDecimal(v *tree.Value) error {
	if d, ok := confluentDecimal(v); ok && numberAt(v, "precision") > 0 && float64(d.Precision()) > numberAt(v, "precision") {
		return errors.New("it has more digits than its precision")
	}
	return nil
}

func formatConfluentDecimal(v *tree.Value) tree.Value {
	if d, ok := confluentDecimal(v); ok {
		return decimalValue(d.String())
	}
	return *v
}

// parseConfluentDecimal sets the precision to the number of digits, as Confluent's Java library does.
func parseConfluentDecimal(v *tree.Value) (tree.Value, error) {
	d, err := logical.ParseDecimal(v.Text)
	if err != nil {
		return tree.Value{}, err
	}
	return objectOf("value", base64.StdEncoding.EncodeToString(logical.TwosComplement(d.Unscaled)), "precision", d.Precision(), "scale", d.Scale), nil
}

func checkGoogleDecimal(v *tree.Value) (err error) {
	if text, _ := v.GetString("value"); text != "" { // the empty string means 0
		_, err = logical.ParseDecimal(text)
	}
	return err
}

// formatGoogleDecimal keeps the text. A text such as "+.5" is not a JSON number and stays a string.
func formatGoogleDecimal(v *tree.Value) tree.Value {
	text, _ := v.GetString("value")
	if number, err := tree.Parse(text); err == nil && number.Kind == tree.Number {
		return *number
	}
	return stringValue(text)
}

func parseGoogleDecimal(v *tree.Value) (tree.Value, error) {
	if v.Kind != tree.String && v.Kind != tree.Number {
		return tree.Value{}, errors.New("use a number such as 12.34")
	}
	return objectOf("value", v.Text), nil
}

const nanosMax = 999_999_999

// amount returns the sum of an object's field of whole units and its field "nanos", without
// trailing zeros.
func amount(v *tree.Value, unitsField string) (string, error) {
	units, nanos := new(big.Int), int64(intAt(v, "nanos"))
	if text := v.Get(unitsField); text != nil {
		if _, ok := units.SetString(text.Text, 10); !ok {
			return "", fmt.Errorf("%s must be an integer", unitsField)
		}
	}
	if err := checkNanos(v, unitsField); err != nil {
		return "", err
	}
	units.Add(units.Mul(units, big.NewInt(nanosMax+1)), big.NewInt(nanos))
	return strings.TrimSuffix(strings.TrimRight(logical.Decimal{Unscaled: units, Scale: 9}.String(), "0"), "."), nil
}

func checkNanos(v *tree.Value, unitsField string) error {
	if numberAt(v, unitsField)*numberAt(v, "nanos") < 0 {
		return fmt.Errorf("%s and nanos must have the same sign", unitsField)
	}
	return inRange(v, "nanos", -nanosMax, nanosMax)
}

func checkMoney(v *tree.Value) error { return checkNanos(v, "units") }

func formatMoney(v *tree.Value) tree.Value {
	text, err := amount(v, "units")
	if err != nil {
		return *v
	}
	currency, _ := v.GetString("currencyCode")
	money := objectOf("currencyCode", currency)
	money.Set("amount", decimalValue(text))
	return money
}

func parseMoney(v *tree.Value) (tree.Value, error) {
	if v.Get("amount") == nil || v.Get("units") != nil || v.Get("nanos") != nil {
		return tree.Value{}, errors.New(`use the form {"currencyCode":"EUR","amount":12.34}`)
	}
	d, err := logical.ParseDecimal(v.Get("amount").Text)
	if err == nil {
		d, err = d.Rescale(9)
	}
	if err != nil {
		return tree.Value{}, err
	}
	units, nanos := new(big.Int).QuoRem(d.Unscaled, big.NewInt(nanosMax+1), new(big.Int))
	if !units.IsInt64() {
		return tree.Value{}, errors.New("the amount is out of range")
	}
	money := objectOf("units", units, "nanos", nanos)
	for _, m := range v.Members {
		if m.Name != "amount" {
			money.Set(m.Name, m.Value)
		}
	}
	return money, nil
}

// checkDate allows 0 in each field, which denotes a partial date such as an anniversary.
func checkDate(v *tree.Value) error {
	days := 31
	if month := intAt(v, "month"); month > 0 { // the year 0 is a leap year
		days = time.Date(intAt(v, "year"), time.Month(month)+1, 0, 0, 0, 0, 0, time.UTC).Day()
	}
	return cmp.Or(inRange(v, "year", 0, 9999), inRange(v, "month", 0, 12), inRange(v, "day", 0, float64(days)))
}

func formatDate(v *tree.Value) tree.Value {
	year, month, day := intAt(v, "year"), intAt(v, "month"), intAt(v, "day")
	if year == 0 || month == 0 || day == 0 {
		return *v
	}
	return stringValue(fmt.Sprintf("%04d-%02d-%02d", year, month, day))
}

func parseDate(v *tree.Value) (tree.Value, error) {
	date := logical.Type{Name: "date"}
	n, err := date.ParseLong(v.Text)
	at := date.Time(n)
	return objectOf("year", at.Year(), "month", int(at.Month()), "day", at.Day()), err
}

// checkTimeOfDay allows 24:00:00 and leap seconds, as the definition of the type does.
func checkTimeOfDay(v *tree.Value) error {
	return cmp.Or(inRange(v, "hours", 0, 24), inRange(v, "minutes", 0, 59), inRange(v, "seconds", 0, 60), inRange(v, "nanos", 0, nanosMax))
}

func formatTimeOfDay(v *tree.Value) tree.Value {
	if intAt(v, "hours") == 24 || intAt(v, "seconds") == 60 {
		return *v
	}
	at := time.Date(0, 1, 1, intAt(v, "hours"), intAt(v, "minutes"), intAt(v, "seconds"), intAt(v, "nanos"), time.UTC)
	return stringValue(at.Format("15:04:05.999999999"))
}

func parseTimeOfDay(v *tree.Value) (tree.Value, error) {
	clock := logical.Type{Name: "time-nanos"} // Avro does not define this type, but package logical supports it
	n, err := clock.ParseLong(v.Text)
	at := clock.Time(n)
	return objectOf("hours", at.Hour(), "minutes", at.Minute(), "seconds", at.Second(), "nanos", at.Nanosecond()), err
}

// formatDateTime returns the local time, followed by its offset or by its time zone in brackets.
func formatDateTime(v *tree.Value) tree.Value {
	date, clock, zone := formatDate(v), formatTimeOfDay(v), ""
	if text, ok := v.GetString("utcOffset"); ok {
		offset, err := time.ParseDuration(text)
		if err != nil || offset%time.Minute != 0 || math.Abs(offset.Hours()) > 18 {
			return *v
		}
		zone = time.Unix(0, 0).In(time.FixedZone("", int(offset.Seconds()))).Format("Z07:00")
	}
	if timeZone := v.Get("timeZone"); timeZone != nil {
		id, _ := timeZone.GetString("id")
		if version, _ := timeZone.GetString("version"); version != "" {
			return *v
		}
		zone = "[" + id + "]"
	}
	if date.Kind != tree.String || clock.Kind != tree.String {
		return *v
	}
	return stringValue(date.Text + "T" + clock.Text + zone)
}

func parseDateTime(v *tree.Value) (tree.Value, error) {
	errForm := errors.New("use the form 2026-12-24T18:30:00, optionally followed by Z, +01:00 or [Europe/Prague]")
	date, clock, _ := strings.Cut(v.Text, "T")
	zone := ""
	if i := strings.IndexAny(clock, "Z+-["); i >= 0 {
		clock, zone = clock[:i], clock[i:]
	}
	object, dateErr := parseDate(&tree.Value{Text: date})
	rest, clockErr := parseTimeOfDay(&tree.Value{Text: clock})
	if dateErr != nil || clockErr != nil {
		return object, errForm
	}
	object.Members = append(object.Members, rest.Members...)
	if strings.HasPrefix(zone, "[") && strings.HasSuffix(zone, "]") {
		object.Set("timeZone", objectOf("id", zone[1:len(zone)-1]))
	} else if zone != "" {
		at, err := time.Parse("Z07:00", zone)
		if err != nil {
			return object, errForm
		}
		_, seconds := at.Zone()
		object.Set("utcOffset", stringValue(strconv.Itoa(seconds)+"s"))
	}
	return object, nil
}
