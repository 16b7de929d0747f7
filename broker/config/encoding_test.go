package config

import (
	"encoding/binary"
	"maps"
	"strings"
	"testing"
	"unicode/utf16"
)

const savedText = "# Größe\nnode.id=7\nprocess.roles=broker,controller\nlog.dirs=/data/größe\nlisteners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093\n"

func utf16Bytes(s string, order binary.AppendByteOrder) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

// latin1Bytes returns s encoded as Latin-1.
func latin1Bytes(s string) string {
	var b []byte
	for _, r := range s {
		b = append(b, byte(r))
	}
	return string(b)
}

// A file yields the same configuration in each encoding that editors commonly use.
func TestSavedByEditors(t *testing.T) {
	windows := strings.ReplaceAll(savedText, "\n", "\r\n")
	for name, text := range map[string]string{
		"UTF-8":                     savedText,
		"Windows":                   windows,
		"old Macs":                  strings.ReplaceAll(savedText, "\n", "\r"),
		"UTF-8 with a mark":         "\ufeff" + savedText,
		"UTF-16, as Windows has it": utf16Bytes("\ufeff"+windows, binary.LittleEndian),
		"UTF-16, big-endian":        utf16Bytes("\ufeff"+savedText, binary.BigEndian),
		"Latin-1 only in a comment": strings.Replace(savedText, "Größe", latin1Bytes("Größe"), 1),
	} {
		properties, err := ParseProperties("f", strings.NewReader(text))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		b, _, err := Load(properties)
		if err != nil || b.NodeID != 7 || b.LogDirs[0] != "/data/größe" || b.ClientListeners()[0].Port != 19092 {
			t.Errorf("%s: got %+v, %v", name, b, err)
		}
	}
}

// A file whose encoding cannot be determined is rejected. The error names the file and the fix.
func TestUnreadableFiles(t *testing.T) {
	const notUTF8 = ": this line is not UTF-8: save it as UTF-8 " +
		"(Kafka reads properties as ISO 8859-1, which 'iconv -f ISO-8859-1 -t UTF-8' converts)"
	const zero = "f: line 1 has a zero byte, so the text is UTF-16 without a byte order mark, " +
		"UTF-32 or binary data: save it as UTF-8"
	const broken = "f: the text starts as UTF-16, but has an incomplete or invalid character: save it as UTF-8"
	for _, c := range []struct{ text, want string }{
		{latin1Bytes(savedText), "f:4" + notUTF8},
		{"log.dirs=/a,\\\n  #/gr\xf6\xdfe\n", "f:2" + notUTF8}, // a continuation line is never a comment
		{"gr\xf6\xdfe=1", "f:1" + notUTF8},
		{utf16Bytes(savedText, binary.LittleEndian), zero},
		{utf16Bytes(savedText, binary.BigEndian), zero},
		{"\xff\xfe\x00\x00a\x00\x00\x00", zero},
		{"\xfe\xed\xfe\xed\x00\x00\x00\x02\x00", zero}, // a Java keystore
		{"\xff\xfea\x00b", broken},
	} {
		_, err := ParseProperties("f", strings.NewReader(c.text))
		if err == nil || err.Error() != c.want {
			t.Errorf("%q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// An empty file is equivalent to no file.
func TestEmptyFile(t *testing.T) {
	for _, text := range []string{"", "\n\n", "\ufeff", "\xff\xfe", "# later\r\n"} {
		properties, err := ParseProperties("f", strings.NewReader(text))
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if b, report, err := Load(properties); err != nil || len(report.Warnings) > 0 || !maps.Equal(b.Static, Default().Static) {
			t.Errorf("%q: got %+v, %v, %v", text, b, report, err)
		}
	}
}
