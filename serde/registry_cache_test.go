package serde

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCacheHoldsFewLargeSchemas(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"schema":%q}`, `{"type":"int","doc":"`+strings.Repeat("x", 1<<20)+`"}`)
	}))
	defer server.Close()
	for codecsMax, want := range map[int]int{0: 7, 20: 10} {
		r, err := NewRegistry(Config{URL: server.URL, HTTP: server.Client(), CodecsMax: codecsMax})
		for id := int32(1); id <= 10 && err == nil; id++ {
			_, err = r.Codec(t.Context(), ID{Number: id})
		}
		if err != nil || len(r.codecs) != want {
			t.Errorf("CodecsMax %d: %d schemas are cached, want %d: %v", codecsMax, len(r.codecs), want, err)
		}
	}
}
