package textfile

import (
	"errors"
	"strings"
	"testing"
)

func TestDecode(t *testing.T) {
	for raw, want := range map[string]string{
		"":                                 "",
		"a":                                "a",
		"é\r\n":                            "é\r\n",
		"\ufeff":                           "",
		"\ufeffé\ufeff":                    "é\ufeff",
		"\ufeffgr\ufffde":                  "gr\ufffde",
		"\xff\xfe":                         "",
		"\xff\xfe\xe9\x00\x3d\xd8\x00\xde": "é😀",
		"\xfe\xff\x00\xe9\xd8\x3d\xde\x00": "é😀",

		"\xfe\xff" + strings.Repeat("\x4e\x0a", 5000): strings.Repeat("上", 5000),
	} {
		got, err := Decode([]byte(raw))
		if got != want || err != nil {
			t.Errorf("%.40q: got %.40q, %v, want %.40q", raw, got, err, want)
		}
	}
}

func TestDecodeRejects(t *testing.T) {
	const zero = "line 1 has a zero byte, so the text is UTF-16 without a byte order mark, UTF-32 or binary data"
	const broken = "the text starts as UTF-16, but has an incomplete or invalid character"
	for name, c := range map[string]struct{ raw, want string }{
		"Latin-1":                 {"a\r\nb\rc\nZ\xfcrich", "line 4 is not UTF-8"},
		"Latin-1 after a mark":    {"\ufeff\ufffd\n\xe9", "line 2 is not UTF-8"},
		"half a mark":             {"\xef\xbb", "line 1 is not UTF-8"},
		"one byte":                {"\xff", "line 1 is not UTF-8"},
		"UTF-16LE without a mark": {"a\x00b\x00", zero},
		"UTF-16BE without a mark": {"\x00a\x00b", zero},
		"UTF-32LE":                {"\xff\xfe\x00\x00a\x00\x00\x00", zero},
		"UTF-32BE":                {"\x00\x00\xfe\xff\x00\x00\x00a", zero},
		"half a code unit":        {"\xff\xfea\x00b", broken},
		"half a surrogate pair":   {"\xff\xfe\x3d\xd8a\x00", broken},
	} {
		got, err := Decode([]byte(c.raw))
		if !errors.Is(err, ErrEncoding) || err.Error() != c.want+": save it as UTF-8" {
			t.Errorf("%s: got %q, %v, want %s", name, got, err, c.want)
		}
	}
}

func TestInputWithoutMarkIsUnchanged(t *testing.T) {
	for _, raw := range []string{"\xfe\xed\xfe\xed\x00", "\x30\x82\x00", "\xe9\ufffd", "\xef\xbb", "a\ufeff"} {
		got, err := ToUTF8(raw)
		if got != raw || err != nil || HasMark([]byte(raw)) {
			t.Errorf("%q: got %q, %v", raw, got, err)
		}
	}
	for _, raw := range []string{"\ufeff", "\xff\xfe", "\xfe\xffa"} {
		if !HasMark([]byte(raw)) {
			t.Errorf("%q has a mark", raw)
		}
	}
}
