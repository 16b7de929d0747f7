package wire

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"time"
)

const (
	// streamIdleTimeout is how long a stream may pause between two objects.
	streamIdleTimeout = 5 * time.Minute
	// streamBufferBytes is the size to which the buffer of a busy stream grows.
	streamBufferBytes = 256 << 10
	// streamObjectsMax limits the objects that are handled together.
	streamObjectsMax = 2000
)

// Stream reads a body of concatenated JSON objects. It passes the objects that have arrived to handle,
// and reads no more until handle returns. The limits of a request apply to each object. The memory
// that handle charges is released after each call.
func (r *Request) Stream(handle func(objects [][]byte) error) error {
	s := &stream{request: r, handle: handle}
	// A compressed body is not streamed, because only its end has the checksum, and a small one could expand without limit.
	if r.isCompressed() || r.ContentLength >= 0 && r.ContentLength <= r.server.config.BodyBytesMax {
		return s.readAll()
	}
	if err := r.control.EnableFullDuplex(); err != nil {
		return err
	}
	interrupted := make(chan struct{})
	stop := context.AfterFunc(r.server.config.Stopping, func() {
		r.readUntil(r.deadline(0))
		close(interrupted)
	})
	defer func() {
		if !stop() {
			<-interrupted // the response must not be used after the request
		}
	}()
	err := s.readIncrementally()
	if err != nil {
		r.limitRead() // the server discards the rest of the body
	}
	return err
}

// readAll reads a body of known size before it responds, because many clients read only after they have sent everything.
func (s *stream) readAll() (err error) {
	s.buffer, err = s.request.ReadBody()
	if err != nil {
		return err
	}
	_, err = s.drain()
	return cmp.Or(err, s.checkEnd())
}

func (s *stream) checkEnd() error {
	if len(s.buffer) > 0 {
		return Errorf(http.StatusBadRequest, "The request ends within a JSON object.")
	}
	return nil
}

func (s *stream) readIncrementally() error {
	r := s.request
	for {
		waiting := len(s.buffer) > 0
		var readErr error
		s.buffer, readErr = r.fill(s.buffer)
		full := len(s.buffer) == cap(s.buffer)
		if !r.started && r.ProtoMajor == 1 && !errors.Is(readErr, io.EOF) {
			r.SetHeader("Connection", "close") // after an error, the rest of the body must not be read as a request
		}
		r.readUntil(time.Time{})
		progressed, err := s.drain()
		switch {
		case err != nil:
			return err
		case int64(len(s.buffer)) > r.server.config.BodyBytesMax:
			return r.tooLarge()
		case errors.Is(readErr, io.EOF):
			return s.checkEnd()
		case r.server.config.Stopping.Err() != nil:
			return Errorf(http.StatusServiceUnavailable, "The proxy is stopping. Send the records without a report again.")
		case readErr != nil:
			return readErr
		}
		s.prepare(full, progressed || !waiting)
	}
}

// stream is the state of Request.Stream.
type stream struct {
	request  *Request
	handle   func([][]byte) error
	buffer   []byte // starts with the first object that was not handled
	scanner  scanner
	deadline time.Time // for that object
}

// prepare sizes the buffer and sets the deadline for the next read.
func (s *stream) prepare(full, newObject bool) {
	r := s.request
	size := int64(cap(s.buffer))
	switch {
	case full && size < min(streamBufferBytes, r.server.config.BodyBytesMax/4) && r.Charge(copies*3*size) == nil:
		s.buffer = append(make([]byte, 0, 4*size), s.buffer...)
	case len(s.buffer) == 0 && size > streamBufferBytes:
		s.buffer = nil
		r.Release(copies * size)
	}
	switch {
	case len(s.buffer) == 0:
		s.deadline = r.deadline(streamIdleTimeout)
	case newObject || s.deadline.IsZero():
		s.deadline = r.deadline(r.server.config.ClientTimeout)
	}
	r.readUntil(s.deadline)
}

// drain handles and removes the complete objects in the buffer.
func (s *stream) drain() (progressed bool, err error) {
	r, unread := s.request, s.buffer
	for {
		before := r.charged
		var objects [][]byte
		objects, unread, err = s.split(unread)
		if len(objects) > 0 {
			progressed = true
			err = cmp.Or(s.handle(objects), err)
		}
		r.Release(r.charged - before)
		if err != nil || len(objects) < streamObjectsMax {
			break
		}
	}
	if len(unread) < len(s.buffer) {
		s.buffer = s.buffer[:copy(s.buffer, unread)]
	}
	return progressed, err
}

// betweenObjects lists the white space between the objects of a stream. A stream can consist of
// several files, so it includes the zero-width space that each of them may start with.
const betweenObjects = " \t\r\n\ufeff"

// split returns the complete objects at the start of a text, also if an error follows them.
func (s *stream) split(text []byte) (objects [][]byte, unread []byte, err error) {
	for len(objects) < streamObjectsMax {
		text = bytes.TrimLeft(text, betweenObjects)
		if len(text) == 0 {
			break
		}
		if text[0] != '{' {
			return objects, text, Errorf(http.StatusBadRequest, "Each record must be a JSON object, without commas between the objects.")
		}
		complete, err := s.scanner.scan(text)
		if !complete {
			return objects, text, err
		}
		if err := s.request.Charge(s.scanner.values * valueBytes); err != nil {
			return objects, text, err
		}
		objects, text = append(objects, text[:s.scanner.at]), text[s.scanner.at:]
		s.scanner = scanner{}
	}
	return objects, text, nil
}
