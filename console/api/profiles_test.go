package api

import (
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/console/internal/usage"
	"github.com/moldau/moldau/console/watch"
)

// A caller's credentials go only to addresses that an administrator or a node has provided.
func TestProfileAddresses(t *testing.T) {
	w := watch.New(nil, nil, nil, nil, 0)
	w.Picture().Nodes = []watch.Node{{Host: "kafka1"}}
	r := &request{cluster: &Cluster{Watch: w, Services: &http.Transport{}, IsSibling: func(_, url string) bool { return url == "http://127.0.0.1:1" }}}
	for _, c := range []struct {
		process usage.Process
		want    string
	}{
		{usage.Process{URL: "https://kafka2:8088", Trusted: true}, ""},
		{usage.Process{URL: "http://127.0.0.1:1"}, ""},
		{usage.Process{URL: "https://elsewhere"}, "does not send your credentials"},
		{usage.Process{URL: "http://127.0.0.1:2", Trusted: true}, "loopback"},
		{usage.Process{URL: "https://kafka2:8088", Trusted: true, State: usage.Down}, "not running"},
	} {
		if got := errorText(r.checkAddress(c.process)); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.process.URL, got, c.want)
		}
	}
}
