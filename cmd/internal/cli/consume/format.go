package consume

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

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

// recordJSON is the JSON form of a record.
type recordJSON struct {
	Topic         string         `json:"topic"`
	Partition     int32          `json:"partition"`
	Offset        int64          `json:"offset"`
	LeaderEpoch   int32          `json:"leaderEpoch"`
	Timestamp     int64          `json:"timestamp"`
	TimestampType string         `json:"timestampType"`
	Headers       []recordHeader `json:"headers"`
	Key           json.Marshaler `json:"key"`
	Value         json.Marshaler `json:"value"`
	// KeyBase64 and ValueBase64 hold the stored bytes if decoding has lost them.
	KeyBase64   *[]byte `json:"keyBase64,omitempty"`
	ValueBase64 *[]byte `json:"valueBase64,omitempty"`
	// KeyChecksum and ValueChecksum accompany those bytes, and identify the decoded JSON.
	KeyChecksum   string `json:"keyChecksum,omitempty"`
	ValueChecksum string `json:"valueChecksum,omitempty"`
}

// newDecodedJSON returns the JSON form of a record whose key and value have been decoded.
func newDecodedJSON(r *kgo.Record) recordJSON {
	c := newRecordJSON(r)
	c.Key, c.Value = decodedJSON(r.Key), decodedJSON(r.Value)
	return c
}

type recordHeader struct {
	Key   string   `json:"key"`
	Value rawBytes `json:"value"`
	// KeyBase64 holds a key that is not valid UTF-8, which a JSON string cannot preserve.
	KeyBase64 []byte `json:"keyBase64,omitempty"`
}

func newRecordJSON(r *kgo.Record) recordJSON {
	c := recordJSON{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, LeaderEpoch: r.LeaderEpoch,
		Timestamp: r.Timestamp.UnixMilli(), TimestampType: "CreateTime", Headers: []recordHeader{}, Key: rawBytes(r.Key), Value: rawBytes(r.Value),
	}
	if r.Attrs.TimestampType() == 1 {
		c.TimestampType = "LogAppendTime"
	}
	for _, h := range r.Headers {
		header := recordHeader{Key: h.Key, Value: h.Value}
		if !utf8.ValidString(h.Key) {
			header.KeyBase64 = []byte(h.Key)
		}
		c.Headers = append(c.Headers, header)
	}
	return c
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

// rawBytes is encoded in JSON as null, as a string if it is valid UTF-8, or else as an object with
// a base64 field.
type rawBytes []byte

func (b rawBytes) MarshalJSON() ([]byte, error) {
	switch {
	case b == nil:
		return []byte("null"), nil
	case utf8.Valid(b):
		return json.Marshal(string(b))
	}
	return json.Marshal(map[string]string{"base64": base64.StdEncoding.EncodeToString(b)})
}

// decodedJSON embeds a decoded key or value as JSON if it is valid JSON, and as rawBytes otherwise.
func decodedJSON(field []byte) json.Marshaler {
	if field != nil && json.Valid(field) {
		return json.RawMessage(field)
	}
	return rawBytes(field)
}
