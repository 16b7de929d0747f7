package produce

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func TestNextLine(t *testing.T) {
	const lenMax = 40
	long := strings.Repeat("x", 50)
	for input, want := range map[string]string{
		"":                       "",
		"a\nb\r\n\nc":            "a|b||c|",
		"a\r":                    "a|",
		"\n":                     "|",
		"a\n" + long + "\nb\n":   "a|51 bytes|b|",
		long:                     "50 bytes|",
		strings.Repeat("y", 39):  strings.Repeat("y", 39) + "|",
		"tab\tand \x00 stay \n.": "tab\tand \x00 stay |.|",
	} {
		reader := bufio.NewReaderSize(strings.NewReader(input), 16)
		got := ""
		for {
			line, err := nextLine(reader, lenMax)
			switch {
			case err != nil && line.length == 0:
			case line.text == nil:
				got += fmt.Sprintf("%d bytes|", line.length)
			default:
				got += string(line.text) + "|"
			}
			if errors.Is(err, io.EOF) {
				break
			}
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", input, got, want)
		}
	}
}

// Binary input can start with the bytes of a byte order mark, so the input is never decoded.
func TestLinesAreNotDecoded(t *testing.T) {
	for _, input := range []string{"\ufeffa\n", "\xff\xfea\x00\n\x00b\n", "\xfe\xff\x00a\n", "\xef\n"} {
		got := ""
		err := readLines(t.Context(), strings.NewReader(input), func(l inputLine) { got += string(l.text) + "\n" })
		if err != nil || got != input {
			t.Errorf("%q: got %q, %v", input, got, err)
		}
	}
}

// JSON input in another encoding is rejected as a whole.
func TestJSONInAnotherEncoding(t *testing.T) {
	for input, want := range map[string]string{
		"\ufeff{}\n{}\n":     "the input starts with a byte order mark: no record was written",
		savedUTF16("{}\n{}"): "the input starts with a byte order mark: no record was written",
		"{\x00}\x00\n\x00":   "line 1 has a zero byte, as in UTF-16 or UTF-32: no record was written",
	} {
		emit := func(l inputLine) { t.Errorf("%q: line %d was emitted", input, l.number) }
		values := valueSplitter{p: &producer{inputFormat: "json"}, emit: emit}
		err := errors.Join(readLines(t.Context(), strings.NewReader(input), values.add), values.err())
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", input, err, want)
		}
	}
}

// A partial line before a read error does not become a record.
func TestInputFails(t *testing.T) {
	broken := io.MultiReader(strings.NewReader("a\nhal"), iotest.ErrReader(errors.New("the disk is gone")))
	var got []string
	err := readLines(t.Context(), broken, func(l inputLine) { got = append(got, string(l.text)) })
	if err == nil || err.Error() != "read the input: the disk is gone" || len(got) != 1 || got[0] != "a" {
		t.Errorf("got %q, %v", got, err)
	}
}

// savedUTF16 encodes text as Windows does, with a byte order mark and CRLF.
func savedUTF16(s string) string {
	b := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(strings.ReplaceAll(s, "\n", "\r\n"))) {
		b = binary.LittleEndian.AppendUint16(b, u)
	}
	return string(b)
}

func TestSkippedLines(t *testing.T) {
	var l skippedLines
	for _, line := range []int{2, 3, 5, 7, 8, 9, 11} {
		l.add(line, "is bad")
	}
	if got, want := l.err().Error(), "7 lines skipped: line 2 is bad; line 3 is bad; line 5 is bad; and 4 more: lines 7-9, 11"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
