package jsonscan

import "bytes"

// Parts are the members of the envelope of Kafka's JsonConverter. A missing member is nil.
type Parts struct {
	Schema, Payload []byte
	Others          bool // there are members with other names, or text follows the object

	Before, After []byte // the text around the payload
}

// Split finds the members of an envelope, and checks its syntax. A text that is not an object has none.
func Split(data []byte, depthMax int) (p Parts, err error) {
	s := Scanner{Data: data, DepthMax: depthMax, Lenient: true}
	if s.Peek() != '{' {
		return p, nil
	}
	for more := s.Open('}'); more; more = s.More('}') {
		name := s.Name()
		s.Peek()
		start := s.Pos
		s.Skip()
		switch string(name) {
		case "schema":
			p.Schema = data[start:s.Pos]
		case "payload":
			p.Before, p.Payload, p.After = data[:start], data[start:s.Pos], data[s.Pos:]
		default:
			p.Others = true
		}
	}
	s.Peek()
	p.Others = p.Others || s.Pos < len(data)
	return p, s.Err
}

// Envelope remembers the text around a payload, which producers repeat in each record.
type Envelope struct {
	before, after []byte
}

// Remember copies the text around the payload of p.
func (e *Envelope) Remember(p Parts) {
	e.before, e.after = append(e.before[:0], p.Before...), append(e.after[:0], p.After...)
}

// Match returns the text in the place of the payload, and whether the rest of data is as remembered. The envelope is
// the same only if that text is one JSON value.
func (e *Envelope) Match(data []byte) (payload []byte, ok bool) {
	rest, ok := bytes.CutPrefix(data, e.before)
	if !ok || len(e.before) == 0 {
		return nil, false
	}
	return bytes.CutSuffix(rest, e.after)
}
