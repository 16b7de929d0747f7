package masterkey

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// A key file in UTF-16 is readable, and must stay so when a key cannot be appended.
func TestKeyFileInUTF16(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	saved := "\xff\xfe" + strings.Repeat("a\x00", 2*fileKeySize) + "\n\x00"
	err := os.WriteFile(path, []byte(saved), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_, err = Generate(path, true)
	if !errors.Is(err, textfile.ErrEncoding) {
		t.Errorf("adding a key returned %v", err)
	}
	keys, err := keyFile(path).read()
	if err != nil || len(keys) != 1 || string(keys[0][:]) != strings.Repeat("\xaa", fileKeySize) {
		t.Errorf("got %x, %v", keys, err)
	}
}

// A comment ends at a carriage return, and does not hide the key after it.
func TestKeyFileWithCarriageReturns(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	err := os.WriteFile(path, []byte("# Schl\xfcssel\r"+strings.Repeat("aa", fileKeySize)+"\r"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	keys, err := keyFile(path).read()
	if err != nil || len(keys) != 1 || string(keys[0][:]) != strings.Repeat("\xaa", fileKeySize) {
		t.Errorf("got %x, %v", keys, err)
	}
}
