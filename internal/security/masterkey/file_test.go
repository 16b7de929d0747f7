package masterkey

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func ringKey() []byte { return bytes.Repeat([]byte("ring"), 8) }

func mustOpen(t *testing.T, urls ...string) Key {
	t.Helper()
	k, err := Open(urls)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func mustWrap(t *testing.T, k Key) (wrapped []byte, id string) {
	t.Helper()
	wrapped, id, err := k.Wrap(t.Context(), ringKey())
	if err != nil || bytes.Contains(wrapped, ringKey()) {
		t.Fatalf("wrapped %q: %v", wrapped, err)
	}
	return wrapped, id
}

func mustUnwrap(t *testing.T, k Key, wrapped []byte, id string) {
	t.Helper()
	if got, err := k.Unwrap(t.Context(), wrapped, id); err != nil || !bytes.Equal(got, ringKey()) {
		t.Fatalf("unwrapped %q with %s: %v", got, id, err)
	}
}

// requireError requires an error with a text, which is temporary or not.
func requireError(t *testing.T, err error, text string, temporary bool) {
	t.Helper()
	var retry interface{ Temporary() bool }
	if got := errors.As(err, &retry) && retry.Temporary(); err == nil || !strings.Contains(err.Error(), text) || got != temporary {
		t.Errorf("got %v (temporary: %t), want %q (temporary: %t)", err, got, text, temporary)
	}
}

func write(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKeyFileRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "master.key")
	generated, err := Generate(path, false)
	if info, _ := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("generated a file with %v: %v", info, err)
	}
	if _, err := Generate(path, false); !errors.Is(err, os.ErrExist) {
		t.Errorf("a second key replaced the file: %v", err)
	}
	k := mustOpen(t, "file://"+path)
	first, firstID := mustWrap(t, k)
	if _, err := Generate(path, true); err != nil {
		t.Fatal(err)
	}
	second, secondID := mustWrap(t, k)
	if firstID != generated || secondID == firstID {
		t.Errorf("ids %s, %s and %s", generated, firstID, secondID)
	}
	mustUnwrap(t, k, first, firstID)

	text, _ := os.ReadFile(path)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	destroyed := "file://" + write(t, lines[len(lines)-1])
	mustUnwrap(t, mustOpen(t, destroyed), second, secondID)
	_, err = mustOpen(t, destroyed).Unwrap(t.Context(), first, firstID)
	requireError(t, err, "does not contain this key, only "+secondID, false)
	mustUnwrap(t, mustOpen(t, destroyed, "file://"+path), first, firstID)
	_, err = k.Unwrap(t.Context(), first, "vault:transit/moldau:v1")
	requireError(t, err, "does not name this key", false)
}

func TestKeyFileAsPeopleSaveIt(t *testing.T) {
	const base64Key = "cmluZ3JpbmdyaW5ncmluZ3JpbmdyaW5ncmluZ3Jpbmc="
	_, want := mustWrap(t, mustOpen(t, "file://"+write(t, base64Key)))
	for _, text := range []string{"\ufeff# key\r\n  " + base64Key + " \r\n\r\n", hex.EncodeToString(ringKey()) + "\n", want + "\t" + base64Key} {
		if _, id := mustWrap(t, mustOpen(t, " file://"+write(t, text))); id != want {
			t.Errorf("%q has the id %s, want %s", text, id, want)
		}
	}
	for text, message := range map[string]string{
		"": "contains no key", "password": "line 1: expected a 256-bit key", "\n" + base64Key[4:]: "line 2", "\xff\xfec\x00m\x00": "UTF-8",
		want + " d" + base64Key[1:]: "does not match its id", strings.Repeat("#", 2<<20): "not a key file",
	} {
		_, err := Open([]string{"file://" + write(t, text)})
		requireError(t, err, message, false)
		if strings.Contains(fmt.Sprint(err), base64Key[4:20]) {
			t.Errorf("the error quotes the key: %v", err)
		}
	}
}

func TestInvalidURLs(t *testing.T) {
	for url, message := range map[string]string{
		"hunter2": "must be file:///PATH", "/etc/hunter2": "must be file:///PATH", "file://etc/key": "three slashes", "file:///does/not/exist": "keys generate",
		"vault://u:hunter2@host/transit/k": "must not contain credentials", "vault://host/transit/k?token=hunter2": "only the options token-file",
		"vault://host/t/k?auth=approle&secret-id=hunter2": "secret-id-file", "vault://host/t/k?auth=kubernetes": "needs role=NAME",
		"gcpkms://hunter2": "must have the form", "azurekeyvault://v.vault.test/keys/k/hunter2": "without a version",
		"vault://host/k": "a mount and a key", "awskms://": "needs a key id", "awskms://arn:aws:kms:eu-west-1:1:key/k": "awskms:///KEY",
	} {
		_, err := Open([]string{url})
		if requireError(t, err, message, false); strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("the error quotes a secret: %v", err)
		}
	}
}
