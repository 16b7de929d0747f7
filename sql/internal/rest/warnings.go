package rest

import (
	"net/http"
	"strings"
)

// warningHeader is the HTTP header or trailer that holds the warnings of a query.
const warningHeader = "Moldau-Warning"

// warningsMax is the number of warnings that a response keeps for later.
const warningsMax = 8

// warnings holds warnings until a response has a place for them. ksqlDB's clients reject unknown
// elements in a result, but ignore headers and unknown fields.
type warnings []string

func (w *warnings) add(message string) {
	if len(*w) < warningsMax {
		*w = append(*w, message)
	}
}

// attach moves the warnings into the JSON object that b ends with.
func (w *warnings) attach(b []byte) []byte {
	if len(*w) == 0 {
		return b
	}
	b = append(append(append(b[:len(b)-1], `,"warnings":`...), marshal(*w)...), '}')
	*w = nil
	return b
}

// writeHeader adds the warnings to a response that is about to be closed. They become a trailer if a
// part of the response has been sent.
func (w warnings) writeHeader(s *stream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := warningHeader
	if s.sent {
		name = http.TrailerPrefix + name
	}
	for _, message := range w {
		s.w.Header().Add(name, strings.Map(func(r rune) rune { return max(r, ' ') }, strings.ReplaceAll(message, "\x7f", " ")))
	}
}
