package produce

import (
	"encoding/json"
	"errors"
)

// kcatLine holds the fields in which the output of kcat -J differs from a recordLine.
type kcatLine struct {
	Payload json.RawMessage
	TS      *int64
	Offset  *int64
}

// adoptKcat fills in the value and the timestamp if kcat has written the line.
func (l *recordLine) adoptKcat() {
	if l.Value == nil && l.Offset != nil && l.Payload != nil {
		l.Value, l.Timestamp = l.Payload, l.TS
	}
}

// headerLine is a header in a recordLine.
type headerLine struct {
	Key, Value json.RawMessage
	KeyBase64  *[]byte
}

// headerList is a list of objects, or kcat's flat list of names and values.
type headerList []headerLine

func (h *headerList) UnmarshalJSON(text []byte) error {
	if string(text) == "[]" { // most records
		return nil
	}
	var flat []json.RawMessage
	if json.Unmarshal(text, &flat) != nil || len(flat) == 0 || flat[0][0] != '"' {
		return json.Unmarshal(text, (*[]headerLine)(h))
	}
	if len(flat)%2 != 0 {
		return errors.New("the last header has no value")
	}
	for i := 0; i < len(flat); i += 2 {
		*h = append(*h, headerLine{Key: flat[i], Value: flat[i+1]})
	}
	return nil
}
