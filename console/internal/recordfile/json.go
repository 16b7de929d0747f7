package recordfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

// readJSON reads a sequence of JSON values, regardless of line breaks. If the whole file is one
// array, it reads the array's elements.
func readJSON(data []byte, whole bool) (list []Entry, err error) {
	d := json.NewDecoder(bytes.NewReader(data))
	array := bytes.TrimSpace(data)[0] == '[' && json.Valid(data)
	if array {
		_, _ = d.Token() // the file is valid
	}
	line, counted := 1, 0
	for {
		from := len(data) - len(bytes.TrimLeft(data[d.InputOffset():], ", \t\r\n"))
		if from == len(data) || array && !d.More() {
			return list, nil
		}
		line, counted = line+bytes.Count(data[counted:from], []byte("\n")), from
		var text json.RawMessage
		if err := d.Decode(&text); err != nil {
			return nil, fmt.Errorf("line %d is not valid JSON: %w", line, err)
		}
		if !whole && isConsumed(text) {
			return nil, fmt.Errorf("line %d comes from moldau consume --format json: copy its records with moldau produce --input-format json, or use each entire object as the value", line)
		}
		e := Entry{Record: &kgo.Record{Value: oneLine(text)}}
		if l, ok := asLine(text); ok && !whole {
			if e, err = l.Entry(); err != nil {
				return nil, fmt.Errorf("line %d: %w", line, err)
			}
		}
		e.Line = line
		if list = append(list, e); len(list) > recordsMax {
			return nil, errTooMany
		}
	}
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

// asLine parses an object that describes a record. Such an object has a key or a value, and only
// fields of Line. If it has both a key and a value, they may be any JSON.
func asLine(text []byte) (l Line, ok bool) {
	var key, value, headers json.RawMessage
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return l, false
	}
	into := map[string]any{
		"partition": &l.Partition, "offset": &l.Offset, "timestamp": &l.Timestamp, "key": &key, "keybase64": &l.KeyBase64,
		"value": &value, "valuebase64": &l.ValueBase64, "headers": &headers, "headerforms": &l.HeaderForms, "masked": &l.Masked,
		"transaction": &l.Transaction,
	}
	for name, raw := range fields { //det:ok each field has its own destination
		if to := into[strings.ToLower(name)]; to == nil || json.Unmarshal(raw, to) != nil {
			return l, false
		}
	}
	if _, marked := fields["transaction"]; marked && l.Transaction != records.Aborted && l.Transaction != records.Open {
		return l, false // a field of the application
	}
	l.Key, l.Value = textOf(key), textOf(value)
	if l.Headers, ok = headersOf(headers); !ok {
		return l, false
	}
	quoted := func(raw []byte) bool { return len(raw) > 0 && raw[0] == '"' }
	return l, key != nil && value != nil || quoted(key) || quoted(value) || l.KeyBase64 != "" || l.ValueBase64 != ""
}

// textOf returns the text of a JSON string, nil for null, and the JSON itself for any other value.
func textOf(raw json.RawMessage) (text *string) {
	if raw != nil && json.Unmarshal(raw, &text) != nil {
		return new(string(oneLine(raw)))
	}
	return text
}

// headersOf parses headers from an array of name-value pairs or from an object.
func headersOf(raw json.RawMessage) (headers [][2]string, ok bool) {
	if raw == nil || json.Unmarshal(raw, &headers) == nil {
		return headers, true
	}
	var named map[string]string
	if json.Unmarshal(raw, &named) != nil {
		return nil, false
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		headers = append(headers, [2]string{name, named[name]})
	}
	return headers, true
}
