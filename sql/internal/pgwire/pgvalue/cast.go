package pgvalue

import (
	"math"
	"strconv"
)

// Cast returns the conversion of values that are not NULL, or nil if there is none.
func (e *Env) Cast(from, to Type) func(any) any {
	switch {
	case from == to:
		return func(v any) any { return v }
	case from == Unknown, from == Text:
		return func(v any) any { return e.Parse(v.(string), to) }
	case from == Bool && to == Text:
		return func(v any) any { return strconv.FormatBool(v.(bool)) }
	case to == Text:
		return func(v any) any { return e.Format(v, from) }
	case from.IsNumber() && to.IsNumber():
		return func(v any) any { return castNumber(v, from, to) }
	case from == Bool && to == Int4:
		return func(v any) any { return int64(compareBools(v.(bool), false)) }
	case from == Int4 && to == Bool:
		return func(v any) any { return v.(int64) != 0 }
	case from.IsInteger() && to.IsObject():
		return func(v any) any { return e.Find(to, v) }
	case from.IsObject() && to.IsInteger():
		return func(v any) any { return v.(Object).OID }
	case from.IsArray() && to.IsArray():
		return eachElement(e.Cast(from.Elem(), to.Elem()))
	}
	return e.castTime(from, to)
}

func eachElement(cast func(any) any) func(any) any {
	if cast == nil {
		return nil
	}
	return func(v any) any {
		out := make([]any, len(v.([]any)))
		for i, element := range v.([]any) {
			if element != nil {
				out[i] = cast(element)
			}
		}
		return out
	}
}

func (e *Env) castTime(from, to Type) func(any) any {
	switch [2]Type{from, to} {
	case [2]Type{Date, Timestamp}:
		return func(v any) any { return v.(int64) * Day }
	case [2]Type{Date, Timestamptz}:
		return func(v any) any { return FromLocal(v.(int64)*Day, e.Location()) }
	case [2]Type{Timestamp, Timestamptz}:
		return func(v any) any { return FromLocal(v.(int64), e.Location()) }
	case [2]Type{Timestamp, Date}:
		return func(v any) any { return FloorDiv(v.(int64), Day) }
	case [2]Type{Timestamp, Time}:
		return func(v any) any { return TimeOfDay(v.(int64)) }
	case [2]Type{Timestamptz, Timestamp}, [2]Type{Timestamptz, Date}, [2]Type{Timestamptz, Time}:
		rest := e.Cast(Timestamp, to)
		return func(v any) any { return rest(ToLocal(v.(int64), e.Location())) }
	case [2]Type{Time, Interval}:
		return func(v any) any { return Span{Micros: v.(int64)} }
	case [2]Type{Interval, Time}:
		return func(v any) any { return TimeOfDay(v.(Span).Micros) }
	}
	return nil
}

func castNumber(v any, from, to Type) any {
	switch v := v.(type) {
	case int64:
		switch to {
		case Numeric:
			return DecimalOf(v)
		case Float8:
			return float64(v)
		case Float4:
			return float64(float32(v))
		}
		return CheckInteger(v, true, to)
	case Decimal:
		if !to.IsInteger() {
			return parseFloat(v.String(), to)
		}
		n := v.Round(0).Unscaled
		return CheckInteger(n.Int64(), n.IsInt64(), to)
	}
	f := v.(float64)
	switch {
	case to == Numeric && from == Float4:
		return ParseDecimal(strconv.FormatFloat(f, 'g', 6, 64))
	case to == Numeric:
		return ParseDecimal(strconv.FormatFloat(f, 'g', 15, 64))
	case to == Float8:
		return f
	case to == Float4:
		return CheckFloat(float64(float32(f)), math.IsInf(f, 0), f == 0)
	}
	f = math.RoundToEven(f)
	return CheckInteger(int64(f), f >= math.MinInt64 && f < math.MaxInt64, to)
}

// CheckInteger returns n. It fails if n is not the exact result, or does not fit into the type.
func CheckInteger(n int64, exact bool, t Type) int64 {
	if !exact || t == Int4 && n != int64(int32(n)) || t == Int2 && n != int64(int16(n)) {
		Failf(CodeRange, "%s out of range", t)
	}
	return n
}

// CheckFloat returns f. It fails if f is infinite or zero although the exact result cannot be.
func CheckFloat(f float64, mayBeInfinite, mayBeZero bool) float64 {
	if math.IsInf(f, 0) && !mayBeInfinite {
		Failf(CodeRange, "value out of range: overflow")
	}
	if f == 0 && !mayBeZero {
		Failf(CodeRange, "value out of range: underflow")
	}
	return f
}
