package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
)

func TestWriteAppliesOnce(t *testing.T) {
	applied := 0
	count := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		applied++
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, applied)
	})
	p := &repeats{process: 7, writes: map[writeID]*write{}}
	send := func(path, id, retryAfter string) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(http.MethodPost, path, nil), httptest.NewRecorder()
		r.Header.Set(idHeader, id)
		r.Header.Set(retryHeader, retryAfter)
		p.serve(w, r, count)
		return w
	}
	expect := func(what string, got *httptest.ResponseRecorder, status, total int) {
		t.Helper()
		if got.Code != status || applied != total {
			t.Errorf("%s: status %d after %d writes, want %d after %d", what, got.Code, applied, status, total)
		}
	}
	expect("first attempt", send("/a", "x", ""), http.StatusCreated, 1)
	expect("another route", send("/b", "x", ""), http.StatusCreated, 2)
	retry := send("/a", "x", "7.0")
	expect("retry", retry, http.StatusCreated, 2)
	if retry.Body.String() != "1" {
		t.Errorf("the retry got %q instead of the first response", retry.Body)
	}
	expect("retry of a request that never arrived", send("/a", "y", "7.0"), http.StatusCreated, 3)
	expect("retry after a restart", send("/a", "z", "6.0"), http.StatusConflict, 3)
	for i := range rememberedWritesMax {
		send("/a", strconv.Itoa(i), "")
	}
	expect("retry of a forgotten write", send("/a", "x", "7.0"), http.StatusConflict, 3+rememberedWritesMax)
	if len(p.writes) != rememberedWritesMax {
		t.Errorf("%d writes are remembered", len(p.writes))
	}
}
