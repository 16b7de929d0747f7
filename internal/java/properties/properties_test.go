package properties

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"
)

// TestParsePropertiesAsJava compares with syntax.golden, which is the result of
// java.util.Properties for syntax.properties.
func TestParsePropertiesAsJava(t *testing.T) {
	file, err := os.Open("testdata/syntax.properties")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	properties, err := Parse("f", file)
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	for _, p := range properties {
		fmt.Fprintf(&got, "%s = %s\n", quote(p.Name), quote(p.Value))
	}
	want, err := os.ReadFile("testdata/syntax.golden")
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("got\n%s\nwant\n%s", got.String(), want)
	}
}

func quote(s string) string {
	return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", `\n`, "\t", `\t`, "\r", `\r`, "\f", `\f`).Replace(s) + `"`
}

func TestParsePropertiesLines(t *testing.T) {
	properties, err := Parse("f", strings.NewReader("# c\n\na=1\r\nb=\\\n  2\rc=3\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := []Property{{"a", "1", 3, "f"}, {"b", "2", 4, "f"}, {"c", "3", 6, "f"}}
	if fmt.Sprint(properties) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", properties, want)
	}
}

// Some editors start a file with a byte order mark.
func TestParsePropertiesAfterAByteOrderMark(t *testing.T) {
	properties, err := Parse("f", strings.NewReader("\ufeffnode.id=7\n"))
	if err != nil || len(properties) != 1 || properties[0] != (Property{"node.id", "7", 1, "f"}) {
		t.Errorf("got %v, %v", properties, err)
	}
}

func TestParsePropertiesRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"ok=1\nx=\\u12g4":                 `f:2: value of x: \u must be followed by four hexadecimal digits`,
		`\u12`:                            `f:1: \u must be followed by four hexadecimal digits`,
		strings.Repeat("a", lenMax+1):     "longer than 1048576 bytes",
		strings.Repeat("a\n", countMax+1): "more than 16384 properties",
	} {
		if _, err := Parse("f", strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	syntax, err := os.ReadFile("testdata/syntax.properties")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(syntax)
	f.Add([]byte(`a\u0000`))
	f.Add([]byte("a=\\u0041\\\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		properties, err := Parse("f", strings.NewReader(string(text)))
		if err != nil {
			return
		}
		// Writing the properties and parsing them again must give the same result.
		var b strings.Builder
		for _, p := range properties {
			if !utf8.ValidString(p.Name) || !utf8.ValidString(p.Value) {
				t.Fatalf("%q=%q is no UTF-8", p.Name, p.Value)
			}
			b.WriteString(escape(p.Name) + "=" + escape(p.Value) + "\n")
		}
		if b.Len() > lenMax {
			return
		}
		again, err := Parse("f", strings.NewReader(b.String()))
		if err != nil || len(again) != len(properties) {
			t.Fatalf("%q: read again as %v, %v", b.String(), again, err)
		}
		for i := range again {
			if again[i].Name != properties[i].Name || again[i].Value != properties[i].Value {
				t.Fatalf("%v became %v", properties[i], again[i])
			}
		}
	})
}

// escape escapes all special characters in a name or value.
func escape(s string) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case r == 0:
			b.WriteString(`\u0000`)
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\r':
			b.WriteString(`\r`)
		case r == '\t':
			b.WriteString(`\t`)
		case r == '\f':
			b.WriteString(`\f`)
		case strings.ContainsRune(`\=:#! `, r):
			b.WriteString(`\` + string(r))
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
