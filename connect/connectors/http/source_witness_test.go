package http_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	httpconnect "github.com/moldau/moldau/connect/connectors/http"
	"github.com/moldau/moldau/connect/connectors/internal/conntest"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
)

// TestSourceRestore changes a list of letters. The position of a letter is its cursor.
func TestSourceRestore(t *testing.T) {
	for _, cursor := range []map[string]string{
		{"http.response.next.pointer": "Link"},
		{"http.request.params": "after=${offset.n}", "http.response.record.offset.pointer": "n=/n"},
	} {
		var letters atomic.Value
		var volatile atomic.Int64 // unless it is zero, each response has other records
		cursor["kafka.topic"], cursor["http.response.record.pointer"] = "t", "/letter"
		cursor["http.request.url"] = fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			const pageItems = 3
			after, _ := strconv.Atoi(r.FormValue("after")) // 0 in the first request
			all, page := letters.Load().(string), []fakes.Object{}
			for i := after; i < min(after+pageItems, len(all)); i++ {
				page = append(page, fakes.Object{"n": i + 1, "letter": all[i : i+1], "age": volatile.Add(min(volatile.Load(), 1))})
			}
			if after+pageItems < len(all) {
				w.Header().Set("Link", fmt.Sprintf(`</?after=%d>; rel="next"`, after+pageItems))
			}
			fakes.Respond(w, http.StatusOK, page)
		}))
		b := sdktest.New(t, httpconnect.Source(), cursor)
		s := b.Open()
		restart := func() {
			s.Close()
			s = b.Open()
		}
		expect := func(all, want, status string) {
			t.Helper()
			letters.Store(all)
			got := ""
			for _, r := range conntest.Drain(s) {
				got += r.Value.Value.(string)
			}
			problem := b.Problems()["restored"]
			if !regexp.MustCompile("^"+want+"$").MatchString(got) || !strings.Contains(problem, status) || status == "" && problem != "" {
				t.Errorf("%v: the list %s gives %q and the status %q, want %q and %q", cursor, all, got, problem, want, status)
			}
		}
		expect("abcdef", "abcdef", "")
		expect("abcde", "", "") // a deletion repeats nothing
		expect("abcdeFghijkl", "Fghijkl", "")
		restart()
		expect("abcdeFghiJKLM", "[Fghi]*JKLM", "") // the server has used the cursors again
		const key = `{"http":"cursor"}`
		before := b.Offsets[key]
		expect("abcdeFghiJKLMn", "n", "")
		expect("abcdeFghiJKLMno", "o", "")
		b.Offsets[key] = before // a kill has lost both records
		restart()
		expect("abcdeFghiJKLMn", "n", "")
		expect("ABC", "", "reset the connector's offsets")

		clear(b.Offsets)
		restart()
		volatile.Store(1)
		expect("abcd", "abcd", "")
		expect("abcde", "e", "")
		s.Close()
	}
}
