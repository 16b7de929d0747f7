package http

import (
	"fmt"
	"net/http"
	"testing"
)

func TestNextLink(t *testing.T) {
	for header, want := range map[string]string{
		`</a?ids=1,2;x>; rel="next"`:                        "/a?ids=1,2;x",
		`</p>; rel="prev", </n>;rel=next`:                   "/n",
		`</n>; REL = "last Next"`:                           "/n",
		`</x>; rel="next-archive", </y>; rel=nextpage`:      "",
		`</x>; title="a \"<b>\", rel=next"; rel=prev`:       "",
		`</x>; title="1, 2; 3"; crossorigin; rel="next", <`: "/x",
		`</x>; rel=prev; rel=next`:                          "",
		`</x; rel="next`:                                    "",
	} {
		if got := nextLink(http.Header{"Link": {`</first>; rel="first"`, header}}); got != want {
			t.Errorf("%s: got %q, want %q", header, got, want)
		}
	}
}

func TestParseHeaders(t *testing.T) {
	for given, want := range map[[2]string]string{
		{"Accept: a/b, c/d;q=0.5, X-A: 1", ","}:                   "[{Accept a/b, c/d;q=0.5} {X-A 1}] <nil>",
		{"If-Modified-Since: Wed, 21 Oct 2015 07:28:00 GMT", ","}: "[{If-Modified-Since Wed, 21 Oct 2015 07:28:00 GMT}] <nil>",
		{"X-To: http://a.test, http://b.test", ","}:               "[{X-To http://a.test, http://b.test}] <nil>",
		{"A:1|\r\nB: http://b.test|", "|"}:                        "[{A 1} {B http://b.test}] <nil>",
		{"A:1|B=2", "|"}:                                          "[] entry 2 does not have the form Name:value",
		{"A:1\r\nB:2", "|"}:                                       "[] the value of header A contains a line break or a control character",
	} {
		if got := fmt.Sprint(parseHeaders(given[0], given[1])); got != want {
			t.Errorf("%q: got %s", given[0], got)
		}
	}
}
