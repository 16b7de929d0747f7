package recordfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/moldau/moldau/console/records"
)

const orWhole = ", or use each entire object as the value"

var (
	errTimestamp = errors.New("the object can be a message or data, because it has a timestamp: " +
		"remove the timestamp" + orWhole)
	errNoValue = errors.New(`the object has a key but no value: add "value": null for a tombstone` + orWhole)
	errHeaders = errors.New(`the headers must have the form {"name": "value"} or [["name", "value"]]: ` +
		"correct them" + orWhole)
)

// parseLine parses valid JSON that describes a record. It returns nil for application data. The names of the
// members decide, so that the same object is never a record with one value and data with another.
func parseLine(text []byte) (*Line, error) {
	var l Line
	var key, value, headers json.RawMessage
	into := map[string]any{
		"partition": &l.Partition, "offset": &l.Offset, "timestamp": &l.Timestamp,
		"key": &key, "keybase64": &l.KeyBase64, "value": &value, "valuebase64": &l.ValueBase64,
		"headers": &headers, "headerforms": &l.HeaderForms, "headernameforms": &l.HeaderNameForms,
		"masked": &l.Masked, "transaction": &l.Transaction,
	}
	seen := map[string]bool{}
	var foreign *string // the first member that a record cannot have
	for spelled, raw := range members(text) {
		name := strings.ToLower(spelled)
		if into[name] != nil && strings.HasPrefix(name, "header") && len(raw) > headersBytesMax {
			return nil, errLongHeaders
		}
		if into[name] != nil && json.Unmarshal(raw, into[name]) == nil {
			seen[name] = true
		} else if foreign == nil {
			foreign = new(spelled)
		}
	}
	if seen["transaction"] && l.Transaction != records.Aborted && l.Transaction != records.Open {
		foreign = new("transaction")
	}
	isRecord, err := describesRecord(seen, foreign)
	if !isRecord {
		return nil, err
	}
	l.Key, l.Value = textOf(key), textOf(value)
	err = l.setHeaders(headers)
	if err != nil {
		return nil, err
	}
	return &l, nil
}

// describesRecord reports whether an object with the given members of Line is a record. foreign is the name of
// another member of the object, or nil.
func describesRecord(members map[string]bool, foreign *string) (bool, error) {
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return members[name] })
	}
	hasValue := has("value", "valuebase64")
	isEnvelope := has("key", "keybase64", "valuebase64", "headers")
	isExported := has("partition", "offset", "keybase64", "valuebase64", "headerforms")
	switch {
	case foreign != nil && hasValue && isEnvelope:
		const format = "the object can be a message or data, because it has the member %.40q: remove that member"
		return false, fmt.Errorf(format+orWhole, *foreign)
	case foreign != nil:
		return false, nil
	case !hasValue && has("key", "keybase64") && !has("partition", "offset", "timestamp"):
		return false, errNoValue
	case !hasValue:
		return false, nil
	case !isEnvelope: // a timestamp or an offset with a value is a measurement
		return len(members) == 1, nil
	case has("timestamp") && !isExported:
		return false, errTimestamp
	}
	return true, nil
}

// members yields the members of a valid JSON object in order, with duplicates. Other values have none.
func members(text []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		if text[0] != '{' {
			return
		}
		d := json.NewDecoder(bytes.NewReader(text))
		_, _ = d.Token() // the text is valid
		for d.More() {
			token, _ := d.Token()
			name, _ := token.(string)
			value, _ := nextValue(d, text)
			if !yield(name, value) {
				return
			}
		}
	}
}

// textOf returns the text of a JSON string, nil for null, and the JSON itself for any other value.
func textOf(raw json.RawMessage) (text *string) {
	if raw != nil && json.Unmarshal(raw, &text) != nil {
		return new(string(oneLine(raw)))
	}
	return text
}

// setHeaders parses headers from an array of name-value pairs or from an object.
func (l *Line) setHeaders(raw json.RawMessage) error {
	var forms []string
	add := func(name string, value json.RawMessage) {
		form, text := "text", textOf(value)
		if text == nil {
			form, text = "null", new("")
		}
		l.Headers = append(l.Headers, [2]string{name, *text})
		forms = append(forms, form)
	}
	var pairs [][]json.RawMessage
	switch {
	case raw == nil:
	case raw[0] == '{':
		for name, value := range members(raw) {
			add(name, value)
		}
	case json.Unmarshal(raw, &pairs) != nil:
		return errHeaders
	}
	for _, pair := range pairs {
		if len(pair) != 2 || pair[0][0] != '"' {
			return errHeaders
		}
		add(*textOf(pair[0]), pair[1])
	}
	if len(l.HeaderForms) == 0 {
		l.HeaderForms = forms
	}
	return nil
}
