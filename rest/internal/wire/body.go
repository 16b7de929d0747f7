package wire

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/codec/textfile"
)

const (
	// copies is how often the proxy holds the bytes of a body: as text, as records and as batches.
	copies = 3
	// valueBytes estimates the memory of one decoded JSON value.
	valueBytes = 48
	// firstReadBytes is the initial size of a buffer. A buffer grows only as data arrives.
	firstReadBytes = 4 << 10
	// gzipBytes estimates the memory of a decompressor.
	gzipBytes = 48 << 10
)

func (r *Request) tooLarge() error {
	return Errorf(http.StatusRequestEntityTooLarge, "The request is larger than %d bytes (moldau.rest.request.max.bytes).", r.server.config.BodyBytesMax)
}

// fill appends the result of one read to a buffer. It returns io.EOF or an *Error.
func (r *Request) fill(buffer []byte) ([]byte, error) {
	if r.body == nil {
		if err := r.openBody(); err != nil {
			return buffer, err
		}
	}
	if len(buffer) == cap(buffer) {
		size := min(max(4*int64(len(buffer)), firstReadBytes), r.server.config.BodyBytesMax+1)
		if r.ContentLength >= 0 && !r.isCompressed() {
			size = min(size, r.ContentLength+1)
		}
		if err := r.Charge(copies * (size - int64(len(buffer)))); err != nil {
			return buffer, err
		}
		buffer = append(make([]byte, 0, size), buffer...)
	}
	n, err := r.body.Read(buffer[len(buffer):cap(buffer)])
	return buffer[:len(buffer)+n], r.readError(err)
}

// readError converts the result of a read to nil, io.EOF or an *Error.
func (r *Request) readError(err error) error {
	switch {
	case err == nil:
	case errors.As(err, new(*http.MaxBytesError)):
		err = r.tooLarge()
	case errors.Is(err, io.EOF):
		r.readUntil(time.Time{})
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = Errorf(http.StatusRequestTimeout, "The request body did not arrive within %v (moldau.rest.client.timeout.ms).", r.server.config.ClientTimeout)
	default:
		err = Errorf(http.StatusBadRequest, "Cannot read the request body: %v", err)
	}
	return err
}

func (r *Request) encoding() string { return strings.ToLower(r.Header.Get("Content-Encoding")) }

func (r *Request) isCompressed() bool { return r.encoding() == "gzip" || r.encoding() == "x-gzip" }

// openBody sets body. The size limit applies to a compressed body both before and after decompression.
func (r *Request) openBody() error {
	switch {
	case r.encoding() == "" || r.encoding() == "identity" || r.isCompressed() && r.ContentLength == 0:
		r.body = r.Body
		return nil
	case !r.isCompressed():
		return Errorf(http.StatusUnsupportedMediaType, "The content encoding %q is not supported. Use gzip.", r.encoding())
	}
	if err := r.Charge(gzipBytes); err != nil {
		return err
	}
	reader, err := gzip.NewReader(http.MaxBytesReader(nil, r.Body, r.server.config.BodyBytesMax))
	if err == nil {
		r.body = reader
	}
	return r.readError(err)
}

// ReadBody returns the request body without surrounding whitespace.
func (r *Request) ReadBody() (body []byte, err error) {
	if r.ContentLength > r.server.config.BodyBytesMax {
		return nil, r.tooLarge()
	}
	for err == nil {
		if body, err = r.fill(body); int64(len(body)) > r.server.config.BodyBytesMax {
			return nil, r.tooLarge()
		}
	}
	if !errors.Is(err, io.EOF) {
		return nil, err
	}
	body, err = textfile.ToUTF8(body)
	if err != nil {
		return nil, r.readError(err)
	}
	return bytes.TrimSpace(body), nil
}

// Decode decodes the request body. An empty body leaves the target unchanged.
func (r *Request) Decode(into any, options ...json.Options) error {
	body, err := r.ReadBody()
	if err != nil || len(body) == 0 {
		return err
	}
	var s scanner
	if _, err := s.scan(body); err != nil {
		return err
	}
	if err := r.Charge(s.values * valueBytes); err != nil {
		return err
	}
	return Unmarshal(body, into, options...)
}

// Unmarshal decodes JSON. By default it rejects unknown fields, because a misspelled value would
// otherwise become a tombstone.
func Unmarshal(text []byte, into any, options ...json.Options) error {
	err := json.Unmarshal(text, into, append([]json.Options{json.RejectUnknownMembers(true), jsontext.AllowDuplicateNames(true)}, options...)...)
	if err == nil {
		return nil
	}
	semantic, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return Errorf(http.StatusBadRequest, "The request is not valid JSON: %s", strings.TrimPrefix(err.Error(), "jsontext: "))
	case errors.Is(err, json.ErrUnknownName):
		return Errorf(http.StatusUnprocessableEntity, "The request has the unknown field %s.", semantic.JSONPointer)
	case semantic.Err != nil:
		return Errorf(http.StatusBadRequest, "The value of %s is invalid: %v", semantic.JSONPointer, semantic.Err)
	}
	return Errorf(http.StatusBadRequest, "The value of %s has the wrong type.", cmp.Or(semantic.JSONPointer, "the request"))
}
