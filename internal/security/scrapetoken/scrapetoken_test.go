package scrapetoken

import (
	"net/http"
	"strings"
	"testing"
)

func TestTokens(t *testing.T) {
	const first, second = "0123456789abcdef", "fedcba9876543210="
	for _, test := range []struct {
		file, header string
		accepted     bool
		problem      string
	}{
		{first, "Bearer " + first, true, ""},
		{"\ufeff# rotated\r\n" + first + " \r\n\r\n" + second + "\r\n", "bearer " + second, true, ""},
		{first + "\n", "Bearer " + second, false, ""},
		{first + "\n", "Bearer ", false, ""},
		{first, "Basic " + first, false, ""},
		{"\n", "Bearer ", false, "contains no token"},
		{first + "\nshort", "Bearer short", false, "line 2"},
		{"Bearer " + first, "Bearer " + first, false, "line 1"},
	} {
		f := File{Path: "f", Read: func(string) ([]byte, error) { return []byte(test.file), nil }}
		if got := f.Accepts(&http.Request{Header: http.Header{"Authorization": {test.header}}}); got != test.accepted {
			t.Errorf("%+v: accepted is %t", test, got)
		}
		err := f.Check()
		if (err != nil) != (test.problem != "") || err != nil && (!strings.Contains(err.Error(), test.problem) || strings.Contains(err.Error(), first)) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
