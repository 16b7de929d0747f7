package pgfunc

import (
	"math"
	"time"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

type namedZone struct {
	name string
	zone *time.Location
}

// loadZone returns a time zone, and keeps it for the next row.
func (c *Call) loadZone(name any) *time.Location {
	if c.zone.zone == nil || c.zone.name != name {
		c.zone = namedZone{name.(string), pg.NamedZone(name.(string))}
	}
	return c.zone.zone
}

// local returns an argument that is a date or a timestamp as the time on the session's clocks.
func (c *Call) local(a []any, i int) int64 {
	return c.Env.Cast(c.Args[i], pg.Timestamp)(a[i]).(int64)
}

// after adds an interval to a timestamp of the call's result type. With a time zone, months and days
// keep the time on the clocks.
func (c *Call) after(t int64, s pg.Span) int64 {
	if c.Result != pg.Timestamptz {
		return s.After(t)
	}
	zone := c.Env.Location()
	for _, part := range [...]pg.Span{{Months: s.Months}, {Days: s.Days}} {
		if part != (pg.Span{}) {
			t = pg.FromLocal(part.After(pg.ToLocal(t, zone)), zone)
		}
	}
	return pg.Span{Micros: s.Micros}.After(t)
}

func defineTimeArithmetic(l Library) {
	const stamps = "; timestamp timestamptz"
	both := func(left, right, result string, eval Eval) {
		l.Define("+("+left+", "+right+") "+result, eval)
		l.Define("+("+right+", "+left+") "+result, swapped(eval))
	}
	later := func(c *Call, a []any) any { return c.after(a[0].(int64), a[1].(pg.Span)) }
	both("$", "interval", "$"+stamps, later)
	both("date", "interval", "timestamp", of2(func(d int64, s pg.Span) int64 { return s.After(d * pg.Day) }))
	both("date", "int4", "date", of2(func(d, n int64) int64 { return pg.CheckDate(d + n) }))
	both("date", "time", "timestamp", of2(func(d, t int64) int64 { return pg.CheckTimestamp(d*pg.Day + t) }))
	both("time", "interval", "time", of2(func(t int64, s pg.Span) int64 { return pg.TimeOfDay(t + s.Micros%pg.Day) }))
	l.Define("-($, interval) $"+stamps, func(c *Call, a []any) any { return c.after(a[0].(int64), a[1].(pg.Span).Neg()) })
	l.Define("-(date, interval) timestamp", of2(func(d int64, s pg.Span) int64 { return s.Neg().After(d * pg.Day) }))
	l.Define("-(date, int4) date", of2(func(d, n int64) int64 { return pg.CheckDate(d - n) }))
	l.Define("-(time, interval) time", of2(func(t int64, s pg.Span) int64 { return pg.TimeOfDay(t - s.Micros%pg.Day) }))
	l.Define("-(date, date) int4", of2(func(a, b int64) int64 { return a - b }))
	l.Define("-(time, time) interval", of2(func(a, b int64) pg.Span { return pg.Span{Micros: a - b} }))
	l.Define("-($, $) interval"+stamps, of2(func(a, b int64) pg.Span { return pg.Span{Days: (a - b) / pg.Day, Micros: (a - b) % pg.Day} }))
	l.Define("+(interval, interval) interval", of2(pg.Span.Add))
	l.Define("-(interval, interval) interval", of2(func(a, b pg.Span) pg.Span { return a.Add(b.Neg()) }))
	l.Define("to_interval(interval) interval", first)                       // stands for INTERVAL '…' in streaming SQL
	for i, operator := range [...]string{"<", "=", ">", ">=", "<>", "<="} { // for streaming SQL, which has no intervals
		l.Define(operator+"(interval, interval) bool", func(_ *Call, a []any) any { return (pg.Compare(a[0], a[1]) == i%3-1) == (i < 3) })
	}
	l.Define("-(interval) interval", of1(pg.Span.Neg))
	times := of2(func(s pg.Span, factor float64) pg.Span { return s.Scale(func(f float64) float64 { return f * factor }) })
	l.Define("*(interval, float8) interval", times)
	l.Define("*(float8, interval) interval", swapped(times))
	l.Define("/(interval, float8) interval", of2(divideSpan))
	l.Define("age($, $) interval"+stamps, func(c *Call, a []any) any { return age(c.local(a, 0), c.local(a, 1)) })
	l.Define("age($) interval"+stamps, func(c *Call, a []any) any { return age(today(c)*pg.Day, c.local(a, 0)) })
	l.Define("date_bin(interval, $, $) $"+stamps, of3(func(s pg.Span, t, origin int64) int64 {
		require(s.Months == 0 && s.Days >= 0 && s.Days < 1e7 && s.Micros >= 0 && s.Micros < 1e18 && s != pg.Span{}, "the stride must be positive and have no months")
		stride := s.Days*pg.Day + s.Micros
		return pg.CheckTimestamp(origin + pg.FloorDiv(t-origin, stride)*stride)
	}))

	l.Define("now current_timestamp transaction_timestamp statement_timestamp() timestamptz", func(c *Call, _ []any) any { return c.Env.Now })
	l.Define("localtimestamp() timestamp", func(c *Call, _ []any) any { return pg.ToLocal(c.Env.Now, c.Env.Location()) })
	l.Define("localtime() time", func(c *Call, _ []any) any { return pg.TimeOfDay(pg.ToLocal(c.Env.Now, c.Env.Location())) })
	l.Define("current_date() date", func(c *Call, _ []any) any { return today(c) })
	l.Define("timezone(text, timestamptz) timestamp", func(c *Call, a []any) any { return pg.ToLocal(a[1].(int64), c.loadZone(a[0])) })
	l.Define("timezone(text, timestamp) timestamptz", func(c *Call, a []any) any { return pg.FromLocal(a[1].(int64), c.loadZone(a[0])) })
	l.Define("to_timestamp(float8) timestamptz", of1(func(seconds float64) int64 {
		const epoch = 946_684_800 // PostgreSQL rounds the time since 2000
		return pg.CheckTimestamp(toMicros(seconds-epoch) + epoch*pg.Second)
	}))
	l.Define("make_date(int4, int4, int4) date", of3(pg.MakeDate))
	l.Define("make_time(int4, int4, float8) time", of3(func(h, m int64, s float64) int64 { return pg.MakeTime(h, m, toMicros(s)) }))
	l.Define("make_timestamp(int4, int4, int4, int4, int4, float8) timestamp", func(_ *Call, a []any) any {
		return pg.CheckTimestamp(pg.MakeDate(a[0].(int64), a[1].(int64), a[2].(int64))*pg.Day + pg.MakeTime(a[3].(int64), a[4].(int64), toMicros(a[5].(float64))))
	})
}

func today(c *Call) int64 {
	return pg.FloorDiv(pg.ToLocal(c.Env.Now, c.Env.Location()), pg.Day)
}

func toMicros(seconds float64) int64 {
	if math.IsNaN(seconds) || math.Abs(seconds) > 8e12 {
		pg.Failf(pg.CodeTimeRange, "timestamp out of range")
	}
	return int64(math.RoundToEven(seconds * 1e6))
}

func divideSpan(s pg.Span, divisor float64) pg.Span {
	pg.CheckDivisor(divisor != 0)
	return s.Scale(func(f float64) float64 { return f / divisor })
}

// age subtracts field by field. A borrowed month has the length of the month of the earlier time.
func age(a, b int64) pg.Span {
	if a < b {
		return age(b, a).Neg()
	}
	x, y := pg.Civil(a), pg.Civil(b)
	s := pg.Span{Months: int64(12*(x.Year()-y.Year()) + int(x.Month()-y.Month())), Days: int64(x.Day() - y.Day()), Micros: pg.TimeOfDay(a) - pg.TimeOfDay(b)}
	if s.Micros < 0 {
		s.Micros, s.Days = s.Micros+pg.Day, s.Days-1
	}
	if s.Days < 0 {
		s.Days += int64(time.Date(y.Year(), y.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day())
		s.Months--
	}
	return s
}
