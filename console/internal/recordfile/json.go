package recordfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kgo"
)

// jsonRecords reads a sequence of JSON values, regardless of line breaks. If the whole file is one
// array, it reads the array's elements.
func jsonRecords(data []byte, whole bool) iter.Seq2[Entry, error] {
	array := bytes.TrimSpace(data)[0] == '[' && json.Valid(data)
	return func(yield func(Entry, error) bool) {
		d := json.NewDecoder(bytes.NewReader(data))
		if array {
			_, _ = d.Token() // the file is valid
		}
		line, counted := 1, 0
		for {
			from := len(data) - len(bytes.TrimLeft(data[d.InputOffset():], ", \t\r\n"))
			if from == len(data) || (array && !d.More()) {
				return
			}
			line += bytes.Count(data[counted:from], []byte("\n"))
			counted = from
			text, err := nextValue(d, data)
			if err != nil {
				yield(Entry{}, fmt.Errorf("line %d is not valid JSON: %w", line, err))
				return
			}
			e, err := jsonEntry(text, line, whole)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// valueLength is the length of a JSON value.
type valueLength int64

func (l *valueLength) UnmarshalJSON(text []byte) error {
	*l = valueLength(len(text))
	return nil
}

// nextValue returns the next value of a decoder as a part of the data that the decoder reads. One value can be
// the whole file, so nextValue does not copy it.
func nextValue(d *json.Decoder, data []byte) ([]byte, error) {
	var length valueLength
	err := d.Decode(&length)
	end := d.InputOffset()
	return data[end-int64(length) : end : end], err
}

func jsonEntry(text []byte, line int, whole bool) (e Entry, err error) {
	var l *Line
	if !whole {
		if isConsumed(text) {
			return e, fmt.Errorf("line %d comes from moldau consume --format json: copy its records with "+
				"moldau produce --input-format json, or use each entire object as the value", line)
		}
		l, err = parseLine(text)
	}
	if l != nil {
		e, err = l.Entry()
	} else {
		e.Record = &kgo.Record{Value: oneLine(text)}
	}
	if err != nil {
		return e, fmt.Errorf("line %d: %w", line, err)
	}
	e.Line = line
	return e, nil
}

// isConsumed reports whether an object is a record as the command line prints it. That format is not a Line,
// so the whole object would become the value.
func isConsumed(text []byte) bool {
	var record struct{ Topic, TimestampType, Value json.RawMessage }
	return bytes.Contains(text, []byte(`"timestampType"`)) && json.Unmarshal(text, &record) == nil &&
		record.Topic != nil && record.TimestampType != nil && record.Value != nil
}

// oneLine compacts valid JSON that spans several lines.
func oneLine(text []byte) []byte {
	var out bytes.Buffer
	if !bytes.ContainsAny(text, "\r\n") || json.Compact(&out, text) != nil {
		return text
	}
	return out.Bytes()
}
