package pemfile

import (
	"strings"
	"testing"
)

func TestSavedFiles(t *testing.T) {
	const a, b = "-----BEGIN A-----\nYQ==\n-----END A-----", "-----BEGIN B-----\nYg==\n-----END B-----"
	const plain = a + "\n" + b + "\n"
	for name, raw := range map[string]string{
		"plain":               plain,
		"Windows":             "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"old Macs":            strings.ReplaceAll(plain, "\n", "\r"),
		"UTF-16":              "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"concatenated":        "\ufeff" + a + "\ufeff" + b,
		"text between blocks": "subject=Z\xfcrich\n" + a + "\n-----\n" + b,
		"an incomplete block": plain + "-----BEGIN C-----\nYw==\n",
	} {
		text, err := Read(func(string) ([]byte, error) { return []byte(raw), nil }, "f")
		if got := string(clean(text)); got != plain || err != nil {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	if got := Blocks(nil); got != nil {
		t.Errorf("an empty file has the blocks %v", got)
	}
}
