package api

import "testing"

func TestInUTF8(t *testing.T) {
	for name, row := range map[string]struct{ body, want string }{
		"UTF-8":                        {`{"a":"é"}`, `{"a":"é"}`},
		"UTF-8 with a mark":            {"\ufeff{}", "{}"},
		"UTF-16, small end first":      {"{\x00}\x00", "{}"},
		"UTF-16, big end first":        {"\x00\"\x00\xe9\xd8\x3d\xde\x00\x00\"", `"é😀"`},
		"with a mark, small end first": {"\xff\xfe{\x00}\x00", "{}"},
		"with a mark, big end first":   {"\xfe\xff\x00{\x00}", "{}"},
		"half a character":             {"{\x00}", "{\x00}"},
		"one byte":                     {"7", "7"},
		"none":                         {"", ""},
	} {
		if got := string(inUTF8([]byte(row.body))); got != row.want {
			t.Errorf("%s: got %q, want %q", name, got, row.want)
		}
	}
}
