package history

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strconv"
)

// Record is one record, as sent or as read. ProducerID and Sequence are Unknown without
// idempotence. Offset is Unknown in a batch that is being sent. Epoch is the leader epoch of the
// record's batch, or Unknown if the client did not see it.
type Record struct {
	Offset        int64
	Epoch         int32
	Key           string
	Value         uint64 // hash of the value
	TimestampMs   int64
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32
	Deletes       bool // a tombstone; it has no value, so Value is a hash of the data that identifies it
}

// Records is a list of records. Records make up most of a history, so each is encoded as a compact
// JSON array. The elements follow the order of Record's fields, except that the key comes last and
// is omitted if empty. A tombstone has a 1 after its key.
type Records []Record

// MarshalJSONTo writes the records as JSON arrays.
func (r Records) MarshalJSONTo(to *jsontext.Encoder) error {
	out := append(to.AvailableBuffer(), '[')
	for i := range r {
		if i > 0 {
			out = append(out, ',')
		}
		x := &r[i]
		out = strconv.AppendInt(append(out, '['), x.Offset, 10)
		out = strconv.AppendInt(append(out, ','), int64(x.Epoch), 10)
		out = strconv.AppendUint(append(out, ','), x.Value, 10)
		for _, n := range [...]int64{x.TimestampMs, x.ProducerID, int64(x.ProducerEpoch), int64(x.Sequence)} {
			out = strconv.AppendInt(append(out, ','), n, 10)
		}
		if x.Key != "" || x.Deletes {
			out, _ = jsontext.AppendQuote(append(out, ','), x.Key) // an error only reports that invalid UTF-8 was replaced
		}
		if x.Deletes {
			out = append(out, ",1"...)
		}
		out = append(out, ']')
	}
	return to.WriteValue(append(out, ']'))
}

var errRecords = errors.New("a record must be an array of offset, epoch, value, timestamp, producer id, producer epoch and sequence, optionally followed by a key and a tombstone flag of 1")

// UnmarshalJSONFrom reads the format that MarshalJSONTo writes and rejects any other format.
func (r *Records) UnmarshalJSONFrom(from *jsontext.Decoder) error {
	text, err := from.ReadValue()
	if err != nil {
		return err
	}
	if text.Kind() == 'n' {
		*r = nil
		return nil
	}
	p := recordParser{left: text}
	p.expect('[')
	*r = make(Records, 0, bytes.Count(p.left, []byte{'['})) // a '[' inside a key only adds spare capacity
	for p.err == nil && !p.next(']') {
		if len(*r) > 0 {
			p.expect(',')
		}
		p.expect('[')
		x := Record{Offset: p.number(64), Epoch: int32(p.number(32)), Value: p.value()}
		x.TimestampMs, x.ProducerID = p.number(64), p.number(64)
		x.ProducerEpoch, x.Sequence = int16(p.number(16)), int32(p.number(32))
		if !p.next(']') {
			x.Key = p.key()
		}
		if p.next(',') {
			p.expect(',')
			x.Deletes = p.number(8) == 1
		}
		p.expect(']')
		*r = append(*r, x)
	}
	p.expect(']')
	if p.err == nil && len(p.left) > 0 {
		p.err = errRecords
	}
	return p.err
}

// recordParser parses JSON without whitespace. It keeps its first error.
type recordParser struct {
	left []byte
	err  error
}

func (p *recordParser) next(c byte) bool { return len(p.left) > 0 && p.left[0] == c }

func (p *recordParser) expect(c byte) {
	if !p.next(c) {
		if p.err == nil {
			p.err = errRecords
		}
		p.left = nil
		return
	}
	p.left = p.left[1:]
}

// digits consumes the characters of a number and the following comma, if any.
func (p *recordParser) digits() string {
	n := 0
	for n < len(p.left) && p.left[n] != ',' && p.left[n] != ']' {
		n++
	}
	digits := string(p.left[:n])
	if p.left = p.left[n:]; p.next(',') {
		p.left = p.left[1:]
	}
	return digits
}

func (p *recordParser) number(bits int) int64 {
	n, err := strconv.ParseInt(p.digits(), 10, bits)
	p.setError(err)
	return n
}

func (p *recordParser) value() uint64 {
	n, err := strconv.ParseUint(p.digits(), 10, 64)
	p.setError(err)
	return n
}

func (p *recordParser) setError(err error) {
	if err != nil && p.err == nil {
		p.err = fmt.Errorf("%w: %w", errRecords, err)
	}
}

// key consumes a JSON string.
func (p *recordParser) key() (key string) {
	end := 1
	for end < len(p.left) && p.left[end] != '"' {
		if p.left[end] == '\\' {
			end++
		}
		end++
	}
	quoted := p.left[:min(end+1, len(p.left))]
	p.left = p.left[len(quoted):]
	if len(quoted) > 1 && bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1])
	}
	p.setError(json.Unmarshal(quoted, &key))
	return key
}
