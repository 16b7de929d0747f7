package api

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry/internal/store"
)

const (
	// parsedBytesPerByte estimates the memory that parsing and comparing need for each byte of a schema. A parsed
	// schema keeps 7 to 90 bytes, depending on its type.
	parsedBytesPerByte = 64
	// pieceBytes is the amount of a list that is encoded before any of it is sent.
	pieceBytes = 1 << 20
)

// parsing runs a function that holds parsed schemas with textBytes bytes of text, as soon as there is memory for them.
func (c *call) parsing(textBytes int, parse func() error) error {
	return service.Step(c.Context(), parsedBytesPerByte*textBytes, parse)
}

// entityList is a response that is encoded in pieces, because a thousand schemas can exceed the memory.
type entityList struct {
	call    *call
	schemas []store.Listed
}

// write returns errResponded, or an error that occurred before the response started.
func (l entityList) write(w http.ResponseWriter) error {
	piece := bytes.NewBufferString("[")
	encoder := json.NewEncoder(piece)
	encoder.SetEscapeHTML(false)
	started := false
	for i, listed := range l.schemas {
		e, err := l.call.entity(listed.Schema)
		if err != nil && started {
			panic(http.ErrAbortHandler) // a partial list must not look complete
		}
		if err != nil {
			return err
		}
		if piece.Len() >= pieceBytes {
			started = true
			_, err = piece.WriteTo(w)
			if err != nil {
				return errResponded // the client has disconnected
			}
		}
		if i > 0 {
			piece.WriteByte(',')
		}
		e.Aliases = listed.Aliases
		_ = encoder.Encode(e)           // an entity always encodes
		piece.Truncate(piece.Len() - 1) // the newline
	}
	piece.WriteByte(']')
	if started {
		_, _ = piece.WriteTo(w) // fails only if the client has disconnected
	} else {
		_, _ = encoded{w, http.StatusOK}.Write(piece.Bytes()) // it never fails
	}
	return errResponded
}
