package clikit

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/codec/textfile"
)

func TestPasswordFileAsSaved(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	for saved, want := range map[string]string{
		"pö\n":                              "pö",
		"\ufeffpö\r\n":                      "pö",
		"\xff\xfep\x00\xf6\x00\r\x00\n\x00": "pö",
		"p\x00\xf6\x00":                     "",
		"p\xf6\n":                           "",
	} {
		err := os.WriteFile(file, []byte(saved), 0o600)
		if err != nil {
			t.Fatal(err)
		}
		got, err := ReadPassword(file)
		if got != want || errors.Is(err, textfile.ErrEncoding) != (want == "") {
			t.Errorf("%q: got %q, %v, want %q", saved, got, err, want)
		}
	}
}
