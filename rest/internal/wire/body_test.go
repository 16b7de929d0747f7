package wire

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/moldau/moldau/clock/manual"
)

func TestCompressedBodies(t *testing.T) {
	const limit = 100_000
	compress := func(text string) []byte {
		var out bytes.Buffer
		w := gzip.NewWriter(&out)
		_, _ = w.Write([]byte(text))
		_ = w.Close()
		return out.Bytes()
	}
	objects := 0
	server := NewServer(Config{Clock: manual.New(), BodyBytesMax: limit, MemoryBytesMax: 1 << 24}, []Route{{Pattern: "POST /records", Handle: func(r *Request) error {
		return r.Done(r.Stream(func(list [][]byte) error {
			objects += len(list)
			return nil
		}))
	}}})
	valid := compress(strings.Repeat("{}", limit/2))
	for name, c := range map[string]struct {
		encoding        string
		body            []byte
		status, objects int
	}{
		"at the limit":    {"GZIP", valid, http.StatusNoContent, limit / 2},
		"above the limit": {"gzip", compress(strings.Repeat("{}", 10*limit)), http.StatusRequestEntityTooLarge, 0},
		"empty members":   {"gzip", bytes.Repeat(compress(""), limit/10), http.StatusRequestEntityTooLarge, 0},
		"truncated":       {"gzip", valid[:len(valid)-4], http.StatusBadRequest, 0},
		"not compressed":  {"gzip", []byte(`{"plain":"text"}`), http.StatusBadRequest, 0},
		"other encoding":  {"br", valid, http.StatusUnsupportedMediaType, 0},
	} {
		objects = 0
		request := httptest.NewRequest(http.MethodPost, "/records", bytes.NewReader(c.body))
		request.Header.Set("Content-Encoding", c.encoding)
		if name == "empty members" {
			request.ContentLength = -1
		}
		response := &chargeRecorder{ResponseRecorder: httptest.NewRecorder(), server: server}
		server.ServeHTTP(response, request)
		if response.Code != c.status || objects != c.objects || server.Charged() != 0 {
			t.Errorf("%s: got status %d and %d objects, with %d bytes charged: %s", name, response.Code, objects, server.Charged(), response.Body)
		}
	}
}
