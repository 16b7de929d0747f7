package jaas

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// The errors never quote the input, and a quoted value survives parsing.
func FuzzParse(f *testing.F) {
	f.Add(`org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="a\"b\\";`)
	f.Add("KafkaServer { A required a=b; /* c */ B optional\n// d\n}; KafkaClient {}")
	f.Add(`A required password="open\`)
	f.Fuzz(func(t *testing.T, text string) {
		if all, err := ParseAll(text); err != nil && !errors.Is(err, ErrMalformed) || err == nil && len(all) == 0 {
			t.Errorf("ParseAll: %v, %v", all, err)
		}
		_, err := Sections([]byte(text))
		if err != nil && !errors.Is(err, ErrMalformedFile) && !errors.Is(err, textfile.ErrEncoding) {
			t.Errorf("Sections: %v", err)
		}
		if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return
		}
		line := `M required password="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `";`
		sections, err := Sections([]byte("S { " + line + " };"))
		if err != nil {
			t.Fatal(err)
		}
		if l, err := Parse(sections["S"]); err != nil || len(l.Options) != 1 || l.Options["password"] != text {
			t.Errorf("got %v, %v", l, err)
		}
	})
}
