package consume

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/clikit"
)

// formatHelp lists the verbs of consume --output.
const formatHelp = `--output supports these verbs: %t topic, %p partition, %o offset, %k key,
%v value, %K key length and %V value length (-1 for null), %h headers,
%T timestamp in milliseconds, %d timestamp as a date, %e leader epoch, %c delivery
count (with --share), %% a percent sign. It also supports the escapes \n, \t, \r and \\.`

// recordFormat is a parsed --output string. Each element appends one part of a record.
type recordFormat []func(b []byte, r *kgo.Record) []byte

func parseFormat(s string) (recordFormat, error) {
	var out recordFormat
	literal := []byte{}
	flush := func() {
		if len(literal) > 0 {
			text := string(literal)
			out = append(out, func(b []byte, _ *kgo.Record) []byte { return append(b, text...) })
			literal = literal[:0]
		}
	}
	for i := 0; i < len(s); i++ {
		if s[i] != '%' && s[i] != '\\' || i+1 == len(s) {
			literal = append(literal, s[i])
			continue
		}
		i++
		if s[i-1] == '\\' {
			c, ok := clikit.Escape(s[i])
			if !ok {
				return nil, fmt.Errorf(`invalid escape \%c in --output: must be \n, \t, \r or \\`, s[i])
			}
			literal = append(literal, c)
			continue
		}
		if s[i] == '%' {
			literal = append(literal, '%')
			continue
		}
		verb := formatVerb(s[i])
		if verb == nil {
			return nil, fmt.Errorf("invalid verb %%%c in the format string; %s", s[i], strings.Join(strings.Fields(formatHelp), " "))
		}
		flush()
		out = append(out, verb)
	}
	flush()
	return out, nil
}

func formatVerb(c byte) func(b []byte, r *kgo.Record) []byte {
	switch c {
	case 't':
		return func(b []byte, r *kgo.Record) []byte { return append(b, r.Topic...) }
	case 'p':
		return func(b []byte, r *kgo.Record) []byte { return strconv.AppendInt(b, int64(r.Partition), 10) }
	case 'o':
		return func(b []byte, r *kgo.Record) []byte { return strconv.AppendInt(b, r.Offset, 10) }
	case 'c':
		return func(b []byte, r *kgo.Record) []byte { return strconv.AppendInt(b, int64(r.DeliveryCount()), 10) }
	case 'k':
		return func(b []byte, r *kgo.Record) []byte { return append(b, r.Key...) }
	case 'v', 's':
		return func(b []byte, r *kgo.Record) []byte { return append(b, r.Value...) }
	case 'K':
		return func(b []byte, r *kgo.Record) []byte { return appendLen(b, r.Key) }
	case 'V', 'S':
		return func(b []byte, r *kgo.Record) []byte { return appendLen(b, r.Value) }
	case 'T':
		return func(b []byte, r *kgo.Record) []byte { return strconv.AppendInt(b, r.Timestamp.UnixMilli(), 10) }
	case 'd':
		return func(b []byte, r *kgo.Record) []byte {
			return r.Timestamp.UTC().AppendFormat(b, "2006-01-02T15:04:05.000Z07:00")
		}
	case 'e':
		return func(b []byte, r *kgo.Record) []byte { return strconv.AppendInt(b, int64(r.LeaderEpoch), 10) }
	case 'h':
		return appendHeaders
	}
	return nil
}

func appendLen(b, field []byte) []byte {
	if field == nil {
		return append(b, "-1"...)
	}
	return strconv.AppendInt(b, int64(len(field)), 10)
}

func appendHeaders(b []byte, r *kgo.Record) []byte {
	for i, h := range r.Headers {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(append(b, h.Key...), '='), h.Value...)
	}
	return b
}

// printer writes one record.
type printer func(w io.Writer, r *kgo.Record) error

// startPoint is the position at which consumption starts.
type startPoint struct {
	kind  startKind
	value int64 // an offset, a number of records, or milliseconds
}

type startKind int

const (
	fromStart startKind = iota
	fromEnd
	fromOffset
	fromLast // the last N records of each partition
	fromTime
)

// parseStart parses the value of --offset.
func parseStart(s string, now time.Time) (startPoint, error) {
	switch {
	case s == "start" || s == "beginning" || s == "earliest":
		return startPoint{kind: fromStart}, nil
	case s == "end" || s == "latest":
		return startPoint{kind: fromEnd}, nil
	case strings.HasPrefix(s, "@"), strings.HasPrefix(s, "s@"): // the latter is kcat's form
		ms, err := clikit.ParseTime(s[strings.Index(s, "@")+1:], now)
		return startPoint{fromTime, ms}, err
	}
	n, err := strconv.ParseInt(s, 10, 64)
	switch {
	case err != nil:
		return startPoint{}, fmt.Errorf("invalid value %q for --offset: must be start, end, an offset, -N (the last N records of each partition) or @TIME", s)
	case n < 0:
		return startPoint{fromLast, -n}, nil
	}
	return startPoint{fromOffset, n}, nil
}

// option converts the position for the client library.
func (p startPoint) option() kgo.Offset {
	o := kgo.NewOffset()
	switch p.kind {
	case fromEnd:
		return o.AtEnd()
	case fromOffset:
		return o.At(p.value)
	case fromLast:
		return o.AtEnd().Relative(-p.value)
	case fromTime:
		return o.AfterMilli(p.value)
	}
	return o.AtStart()
}
