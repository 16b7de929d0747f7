package http_test

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	httpconnect "github.com/moldau/moldau/connect/internal/connectors/http"
	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/internal/conntest"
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
			if got != want || !strings.Contains(problem, status) || (status == "" && problem != "") {
				t.Errorf("%v: the list %s gives %q and the status %q, want %q and %q", cursor, all, got, problem, want, status)
			}
		}
		const suspected = "continues from its offset"
		expect("abcdef", "abcdef", "")
		expect("abcdefg", "g", "")
		const key = `{"http":"cursor"}`
		before := b.Offsets[key]
		expect("abcdefgh", "h", "")
		b.Offsets[key] = before // a kill has lost the record
		restart()
		expect("abcdefgh", "h", "")
		expect("abcdefgHi", "i", suspected)
		restart()
		expect("abcdefgHij", "j", suspected)

		cursor[reread.Property] = "true"
		b = sdktest.New(t, httpconnect.Source(), cursor)
		restart()
		expect("abcdef", "abcdef", "")
		expect("abcdefg", "g", "")
		expect("abcdEFGH", "abcdEFGH", "reads the affected records again")

		b = sdktest.New(t, httpconnect.Source(), cursor)
		restart()
		volatile.Store(1)
		expect("abcd", "abcd", "")
		expect("abcde", "e", "")
		s.Close()
	}
}

// TestSourceReadsOffsetsOfVersion04 resumes with an offset and a list of witnesses that version 0.4 has stored.
func TestSourceReadsOffsetsOfVersion04(t *testing.T) {
	url := fakes.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page := []fakes.Object{}
		if r.FormValue("after") == "2" {
			page = append(page, fakes.Object{"n": 3})
		}
		fakes.Respond(w, http.StatusOK, page)
	}))
	b := sdktest.New(t, httpconnect.Source(), map[string]string{
		"kafka.topic": "t", "http.request.url": url, "http.request.params": "after=${offset.n}", "http.response.record.offset.pointer": "n=/n",
	})
	b.Offsets[`{"http":"cursor"}`] = map[string]any{"n": "2", "#seen": int64(1), "#response": int64(2)}
	b.Offsets[`{"write_horizon":"http"}`] = map[string]any{"responses": `[{"serial":1,"request":{},"after":{"cursor":{"n":"1"},"seen":1},"digest":7,"stable":true},` +
		`{"serial":2,"request":{"n":"1"},"after":{"cursor":{"n":"2"},"seen":1},"digest":8}]`}
	s := b.Open()
	defer s.Close()
	records := conntest.Drain(s)
	if len(records) != 1 || fmt.Sprint(records[0].SourceOffset) != "map[#seen:1 n:3]" || b.Problems()["restored"] == "" {
		t.Errorf("got %v and the problems %v", records, b.Problems())
	}
}
