package limits

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// requestDimensions sends concurrent requests of 2 MB that grow tenfold when they are decoded.
func requestDimensions() []dimension {
	var members strings.Builder
	for i := range 150_000 {
		fmt.Fprintf(&members, `"k%d":null,`, i)
	}
	object := "{" + members.String() + `"last":null}`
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
		{"scripts", []string{"sql"}, 2, nil, parseScripts},
	}
}

// parseScripts sends scripts of 3 MB concurrently. The service parses them whole, and stops at the first statement.
func parseScripts(s *site, clients int) {
	script := strings.Repeat("INSERT INTO missing (a, b, c) VALUES (1, 2, 3);", 65_000)
	s.concurrently(clients, func(int) error {
		err := s.try(http.MethodPost, s.url["sql"]+"/ksql", map[string]string{"ksql": script}, nil)
		rejected, isStatus := err.(*statusError)
		if isStatus && rejected.status == http.StatusBadRequest && strings.Contains(err.Error(), "MISSING") {
			return nil
		}
		return cmp.Or(err, errors.New("the script has succeeded"))
	})
}
