package wire

import "net/http"

// depthMax limits the nesting of a request.
const depthMax = 200

// scanner finds the end of a JSON object or array and measures it, before a parser allocates memory
// for it. It does not validate the text.
type scanner struct {
	at       int // the bytes that were scanned
	depth    int
	values   int64
	inString bool
}

// scan continues in a text that may have grown. It reports whether the value is complete; the value is then text[:s.at].
func (s *scanner) scan(text []byte) (complete bool, err error) {
	at, inString := s.at, s.inString
	for ; at < len(text) && !complete; at++ {
		switch c := text[at]; {
		case c == '"':
			inString = !inString
		case inString:
			if c == '\\' {
				at++
			}
		case c == ',':
			s.values++
		case c == '{' || c == '[':
			s.values++
			s.depth++
			if s.depth > depthMax {
				return false, Errorf(http.StatusBadRequest, "The request is nested more than %d levels deep.", depthMax)
			}
		case c == '}' || c == ']':
			s.depth--
			complete = s.depth <= 0
		}
	}
	s.at, s.inString = at, inString
	return complete, nil
}
