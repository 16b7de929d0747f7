package pgfunc

import (
	"math/big"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

func defineTimeFields(l Library) {
	l.Define("extract(text, $) numeric; date time timestamp timestamptz interval", func(c *Call, a []any) any { return extract(c, a) })
	l.Define("date_part(text, $) float8; date time timestamp timestamptz interval", func(c *Call, a []any) any { return extract(c, a).Float() })
	l.Define("date_trunc(text, timestamp) timestamp", of2(truncate))
	l.Define("date_trunc(text, timestamptz, text?) timestamptz", func(c *Call, a []any) any {
		zone, t := c.Env.Location(), a[1].(int64)
		if len(a) > 2 {
			zone = c.loadZone(a[2])
		}
		local := pg.ToLocal(t, zone)
		if pg.SpanOf(pg.Unit(a[0].(string))).Micros > 0 { // the offset stays the same
			return t - local + truncate(a[0].(string), local)
		}
		return pg.FromLocal(truncate(a[0].(string), local), zone)
	})
}

func unknownUnit(unit string, t pg.Type) {
	pg.Failf(pg.CodeArgument, "unit %.40q not supported for type %s", unit, t)
}

func micros(n int64) pg.Decimal {
	return pg.NewDecimal(big.NewInt(n), 6)
}

func extract(c *Call, a []any) pg.Decimal {
	unit, t := pg.Unit(a[0].(string)), c.Args[1]
	var result pg.Decimal
	var ok bool
	switch {
	case t == pg.Interval:
		result, ok = spanField(unit, a[1].(pg.Span))
	case unit == "epoch" && t == pg.Date:
		return pg.DecimalOf(a[1].(int64) * (pg.Day / pg.Second))
	case unit == "epoch":
		return micros(a[1].(int64))
	case t == pg.Time:
		result, ok = clockField(unit, a[1].(int64))
	default:
		result, ok = dateField(unit, c.local(a, 1))
		if !ok && (t != pg.Date || c.Result == pg.Float8) {
			result, ok = clockField(unit, pg.TimeOfDay(c.local(a, 1)))
		}
	}
	if !ok {
		unknownUnit(unit, t)
	}
	return result
}

func clockField(unit string, t int64) (pg.Decimal, bool) {
	switch unit {
	case "hour":
		return pg.DecimalOf(t / pg.Hour), true
	case "minute":
		return pg.DecimalOf(t % pg.Hour / pg.Minute), true
	case "second":
		return micros(t % pg.Minute), true
	case "millisecond":
		return pg.NewDecimal(big.NewInt(t%pg.Minute), 3), true
	}
	return pg.DecimalOf(t % pg.Minute), unit == "microsecond"
}

func dateField(unit string, local int64) (pg.Decimal, bool) {
	t := pg.Civil(local)
	var n int
	switch unit {
	case "day":
		n = t.Day()
	case "month":
		n = int(t.Month())
	case "quarter":
		n = (int(t.Month()) + 2) / 3
	case "year":
		n = t.Year()
	case "decade":
		n = t.Year() / 10
	case "century":
		n = (t.Year() + 99) / 100
	case "millennium":
		n = (t.Year() + 999) / 1000
	case "week":
		_, n = t.ISOWeek()
	case "isoyear":
		n, _ = t.ISOWeek()
	case "dow":
		n = int(t.Weekday())
	case "isodow":
		n = (int(t.Weekday())+6)%7 + 1
	case "doy":
		n = t.YearDay()
	default:
		return pg.Decimal{}, false
	}
	return pg.DecimalOf(int64(n)), true
}

func spanField(unit string, s pg.Span) (pg.Decimal, bool) {
	switch months := pg.SpanOf(unit).Months; {
	case unit == "epoch": // a year has 365.25 days
		quarterDays := s.Months/12*1461 + s.Months%12*120 + s.Days*4
		return micros(s.Micros).Add(pg.DecimalOf(quarterDays * (pg.Day / pg.Second / 4))), true
	case unit == "day":
		return pg.DecimalOf(s.Days), true
	case months == 1:
		return pg.DecimalOf(s.Months % 12), true
	case months > 1:
		return pg.DecimalOf(s.Months / months), true
	}
	return clockField(unit, s.Micros)
}

func truncate(unit string, local int64) int64 {
	unit = pg.Unit(unit)
	t, span := pg.Civil(local), pg.SpanOf(unit)
	year, month := int64(t.Year()), int64(1)
	switch {
	case span.Micros > 0:
		return pg.FloorDiv(local, span.Micros) * span.Micros
	case unit == "day":
		return local - pg.TimeOfDay(local)
	case unit == "week":
		return local - pg.TimeOfDay(local) - int64((t.Weekday()+6)%7)*pg.Day
	case unit == "month":
		month = int64(t.Month())
	case unit == "quarter":
		month = int64(t.Month()-1)/3*3 + 1
	case unit == "decade":
		year -= year % 10
	case span.Months > 0:
		year -= (year - 1) % (span.Months / 12)
	default:
		unknownUnit(unit, pg.Timestamp)
	}
	return pg.MakeDate(year, month, 1) * pg.Day
}
