package produce

import (
	"errors"
	"testing"
)

func TestRecordOfLine(t *testing.T) {
	for _, c := range []struct {
		p          producer
		line       string
		key, value string // "<nil>" for null
	}{
		{producer{}, "a:b", "<nil>", "a:b"},
		{producer{keySeparator: ":"}, "a:b:c", "a", "b:c"},
		{producer{keySeparator: ":"}, "abc", "<nil>", "abc"},
		{producer{keySeparator: ":"}, ":b", "", "b"},
		{producer{keySeparator: ":", nulls: true, null: "NULL"}, "k:NULL", "k", "<nil>"},
		{producer{keySeparator: ":", nulls: true, null: "NULL"}, "NULL:v", "<nil>", "v"},
		{producer{}, "", "<nil>", ""},
	} {
		r, err := c.p.record([]byte(c.line))
		if err != nil {
			t.Fatal(err)
		}
		if got := shown(r.Key) + "=" + shown(r.Value); got != c.key+"="+c.value {
			t.Errorf("%q: got %s", c.line, got)
		}
	}
}

func shown(b []byte) string {
	if b == nil {
		return "<nil>"
	}
	return string(b)
}

// A line that does not match the schema is skipped.
func TestLineWithoutItsSchema(t *testing.T) {
	p := producer{encodeValue: func(text []byte) ([]byte, error) {
		if string(text) == "bad" {
			return nil, errors.New("want a number")
		}
		return text, nil
	}}
	for text, want := range map[string]string{"1": "", "bad": `does not match the schema: want a number: "bad"`} {
		if o := p.outgoing(inputLine{number: 1, text: []byte(text)}, messageBytesDefault, nil); o.why != want || (o.record == nil) != (want != "") {
			t.Errorf("%s: got %q, record %v", text, o.why, o.record)
		}
	}
}
