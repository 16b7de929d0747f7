package limits

import (
	"fmt"
	"net/http"
	"strings"
)

// requestDimensions sends concurrent requests of 2 MB that grow tenfold when they are decoded.
func requestDimensions() []dimension {
	var members strings.Builder
	for i := range 150_000 {
		fmt.Fprintf(&members, `"k%d":"v",`, i)
	}
	object := "{" + members.String() + `"last":"v"}`
	send := func(method, path, body string) func(*site, int) {
		return func(s *site, clients int) {
			s.concurrently(clients, func(int) error {
				return s.try(method, s.url[s.services[0]]+path, []byte(body), nil)
			})
		}
	}
	return []dimension{
		{"requests", []string{"registry"}, 8, nil, send(http.MethodPost, "/compatibility/subjects/events/versions",
			`{"schema":"\"int\"","metadata":{"properties":`+object+`}}`)},
		{"requests", []string{"sql"}, 8, nil, send(http.MethodPost, "/ksql",
			`{"ksql":"SHOW STREAMS;","sessionVariables":`+object+`}`)},
	}
}
