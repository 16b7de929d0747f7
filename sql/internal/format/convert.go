package format

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// reading holds the choices of one decoder while it compiles the schema of a writer.
type reading struct {
	*arena
	exact, precise bool // see Target.ExactIntegers and Target.Precise
	// columns is the struct to which used and needed apply. See NewDecoder and Target.Needed.
	columns      *types.Type
	used, needed []bool

	path    []string // of the field that is being compiled
	lenient bool     // a value of that field is NULL if it does not fit
}

// converter converts a scalar of a writer's schema. A nil converter leaves the value as it is.
type converter func(row.Value) (row.Value, error)

// misfit is the error for a value that its column cannot hold, but another type can.
type misfit struct {
	error
	holder *types.Type
}

func (m misfit) Unwrap() error { return m.error }

// fieldError is the error of a field.
type fieldError struct {
	name string
	err  error
}

func (e fieldError) Error() string { return fmt.Sprintf("field %s: %v", e.name, e.err) }
func (e fieldError) Unwrap() error { return e.err }

// inField adds the name of a field to an error.
func inField(name string, err error) error { return fieldError{name, err} }

// compileField compiles a field of a record as the field of t with an index. It returns nil for a field to skip.
func (r *reading) compileField(
	f *schema.AvroField, t *types.Type, index int, compile func(*schema.AvroType, *types.Type) (avroRead, error),
) (avroRead, error) {
	outerPath, outerLenient := r.path, r.lenient
	defer func() { r.path, r.lenient = outerPath, outerLenient }()
	to := t.Fields[index].Type
	if to == r.columns { // the row in a change event
		r.lenient = false
		return compile(f.Type, to)
	}
	r.path = append(r.path[:len(r.path):len(r.path)], f.Name)
	if t == r.columns {
		r.lenient = !wanted(r.needed, index)
	}
	if r.lenient && !r.keeps(t, index) {
		return nil, nil
	}
	read, err := compile(f.Type, to)
	switch {
	case err == nil:
		return read, nil
	case r.lenient:
		return nil, nil
	}
	return nil, inField(f.Name, err)
}

// keeps reports whether the decoder builds a field of a struct.
func (r *reading) keeps(t *types.Type, index int) bool {
	return t != r.columns || wanted(r.used, index)
}

// converted applies a converter to the values of the field that is being compiled. fail receives its errors.
func (r *reading) converted(read avroRead, convert converter, fail func(error)) avroRead {
	if convert == nil {
		return read
	}
	path, lenient := r.path, r.lenient
	return func() row.Value {
		v, err := convert(read())
		if err == nil {
			return v
		}
		for i := len(path) - 1; i >= 0; i-- {
			err = inField(path[i], err)
		}
		if !lenient {
			fail(err)
		}
		return row.Null
	}
}

// scalarConverter returns the converter from a scalar of a schema to a type.
func (r *reading) scalarConverter(w *schema.AvroType, t *types.Type) (converter, error) {
	decimal, natural := avroDecimal(w), avroScalar(w, true)
	switch logical, _, _ := w.Logical(); {
	case decimal != nil && (t.Kind == types.KindDecimal || (r.exact && t.IsNumeric())):
		return func(v row.Value) (row.Value, error) { return fitDecimal(v.Bytes(), decimal.Scale, t) }, nil
	case w.Kind == "string" && t.IsTemporal():
		return func(v row.Value) (row.Value, error) { return r.parseTime(v.Bytes(), t) }, nil
	case !r.exact && !r.precise:
	case !t.IsTemporal() || natural == nil:
	case r.precise && natural.IsTemporal() && (natural.Kind == types.KindTime) == (t.Kind == types.KindTime):
		return timeConverter(w, natural, t), nil
	case logical == "date" && t.Kind == types.KindTimestamp:
		return func(v row.Value) (row.Value, error) { return row.Int(v.Int() * row.MillisPerDay), nil }, nil
	case logical == "date" && t.Kind != types.KindDate, strings.HasPrefix(logical, "time-") && t.Kind != types.KindTime:
		return nil, misfit{fmt.Errorf("cannot read the Avro type %s as %s", logical, t.Kind), natural}
	}
	if units := unitsPerMilli(w, t); units > 1 {
		return func(v row.Value) (row.Value, error) { return row.Int(floorDiv(v.Int(), units)), nil }, nil
	}
	convert, ok := r.classConverter(avroClass(w), t)
	if !ok {
		return nil, misfit{fmt.Errorf("cannot read the Avro type %s as %s", w.Kind, t.Kind), natural}
	}
	return convert, nil
}

// classConverter is like conversion. If the decoder is exact, it also reads a wider number whose value fits.
func (r *reading) classConverter(from scalarClass, t *types.Type) (converter, bool) {
	convert, ok := conversion(from, t, r.arena)
	switch {
	case ok && convert == nil:
		return nil, true
	case ok:
		return func(v row.Value) (row.Value, error) { return convert(v), nil }, true
	case (!r.exact && !r.precise) || !t.IsNumeric():
	case from == int32Class, from == int64Class:
		return func(v row.Value) (row.Value, error) { return fitNumber(v, 0, t) }, true
	case from == floatClass, from == doubleClass:
		return func(v row.Value) (row.Value, error) { return fitDouble(v.Double(), t) }, true
	}
	return nil, false
}

// parseTime is parseText for a temporal type. It keeps the microseconds if the decoder is precise.
func (r *reading) parseTime(text []byte, t *types.Type) (row.Value, error) {
	v, err := parseText(text, t)
	if err != nil {
		return v, misfit{err, types.String}
	}
	if r.precise && t.HasClock() {
		v = row.TimeOfText(v.Int(), row.Borrow(text).Str())
	}
	return v, nil
}

// Debezium writes numbers of at least this size for infinity, in every unit. Its count of days overflows, and so has
// either sign. It is still beyond the 200,000 years of a DATE.
const (
	infiniteDays  = 200_000 * 366
	infiniteUnits = 9223372036825200000
)

// timeConverter converts the count of a date, a time or a timestamp. natural is the type of the count.
func timeConverter(w *schema.AvroType, natural, t *types.Type) converter {
	units := unitsPerMilli(w, natural)
	if units == 1 && natural.Kind == t.Kind && !strings.HasPrefix(connectName(w), debeziumTime) {
		return nil
	}
	return func(v row.Value) (row.Value, error) {
		n, limit := v.Int(), int64(infiniteUnits)
		if natural.Kind == types.KindDate {
			limit = infiniteDays
		}
		millis := floorDiv(n, units)
		switch outsideDay := n < 0 || millis > row.MillisPerDay; {
		case n >= limit, n <= -limit, t.Kind == types.KindTime && outsideDay:
			return row.Null, misfit{fmt.Errorf("the value is infinite or out of range for %s", t), types.BigInt}
		case natural.Kind == types.KindDate && t.Kind == types.KindDate:
			return v, nil
		case natural.Kind == types.KindDate:
			return row.Int(n * row.MillisPerDay), nil
		case t.Kind != types.KindDate:
			return row.Time(millis, (n-millis*units)*row.MicrosPerMilli/units), nil
		case n%(units*row.MillisPerDay) != 0:
			return row.Null, misfit{errors.New("a DATE cannot hold the time of day"), natural}
		}
		return row.Int(millis / row.MillisPerDay), nil
	}
}

// fitDecimal converts an unscaled number in two's complement to a numeric type.
func fitDecimal(unscaled []byte, scale int, t *types.Type) (row.Value, error) {
	if len(unscaled) > types.MaxPrecision || scale < -types.MaxPrecision || scale > types.MaxPrecision {
		return row.Null, fmt.Errorf("the number does not fit into %s", t)
	}
	return fitNumber(row.FromTwosComplement(unscaled), scale, t)
}

// fitNumber converts an unscaled number to a numeric type that holds it exactly.
func fitNumber(v row.Value, scale int, t *types.Type) (row.Value, error) {
	switch t.Kind {
	case types.KindDecimal:
		fitted, err := row.Fit(v, scale, t, row.Exact)
		if err == nil {
			return fitted, nil
		}
	case types.KindDouble:
		whole, _ := row.Rescale(v, scale, max(scale, 0), row.Exact)
		if IsDouble(string(row.AppendDecimal(nil, whole, max(scale, 0)))) {
			return row.Double(row.DecimalToDouble(whole, max(scale, 0))), nil
		}
	default:
		n, whole := row.Rescale(v, scale, 0, row.Exact)
		narrow := n.Int() == int64(int32(n.Int()))
		switch {
		case !whole || n.IsBig():
		case narrow || t.Kind == types.KindBigInt:
			return n, nil
		default:
			return row.Null, misfit{fmt.Errorf("the number does not fit into %s", t), types.BigInt}
		}
	}
	return row.Null, misfit{fmt.Errorf("the number does not fit into %s", t), decimalHolder(v, scale, t)}
}

// decimalHolder returns a DECIMAL for a number and for the values of t, with room for larger numbers.
func decimalHolder(v row.Value, scale int, t *types.Type) *types.Type {
	const wholeDigitsMin = 38
	whole := max(wholeDigitsMin, len(v.Big().String())-scale, t.Precision-t.Scale)
	scale = max(scale, t.Scale)
	if whole+scale > types.MaxPrecision {
		return nil
	}
	return types.Decimal(whole+scale, scale)
}

// fitDouble converts a double to an integer or a DECIMAL that has all its digits.
func fitDouble(f float64, t *types.Type) (row.Value, error) {
	v, scale, err := row.ParseDecimal(strconv.FormatFloat(f, 'f', -1, 64))
	if err == nil {
		v, err = fitNumber(v, scale, t)
	}
	if err != nil {
		return row.Null, misfit{fmt.Errorf("the number does not fit into %s", t), types.Double}
	}
	return v, nil
}
