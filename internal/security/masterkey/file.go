package masterkey

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// A key file has one key on each line, and the last key wraps. A line is a 256-bit key in base64 or
// hexadecimal, optionally preceded by its id. Lines that start with # are comments.
const (
	filePrefix   = "file:"
	fileKeySize  = 32
	fileBytesMax = 1 << 20
	fileHeading  = "# Moldau master keys. The last key protects new data. Without this file, the data cannot be read.\n"
)

// keyFile is the path of a key file.
type keyFile string

type fileKey [fileKeySize]byte

func openFile(u *url.URL) (provider, error) {
	if u.Host != "" || !strings.HasPrefix(u.Path, "/") || u.RawQuery != "" {
		return nil, errors.New("a file URL needs three slashes and an absolute path, as in file:///etc/moldau/master.key")
	}
	_, err := keyFile(u.Path).read()
	return keyFile(u.Path), err
}

// derive returns independent bytes for a purpose, so that the public id reveals nothing about the
// key that wraps.
func (k fileKey) derive(purpose string, size int) []byte {
	b, _ := hkdf.Key(sha256.New, k[:], nil, "moldau master key "+purpose, size) // only a huge size fails
	return b
}

func (k fileKey) id() string { return filePrefix + hex.EncodeToString(k.derive("id", 8)) }

func (k fileKey) aead() (cipher.AEAD, error) {
	block, err := aes.NewCipher(k.derive("wrap", fileKeySize))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (f keyFile) read() ([]fileKey, error) {
	file, err := os.Open(string(f))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist; copy it from another node, or create the key of a new cluster with 'moldau keys generate'", f)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, fileBytesMax+1))
	if err != nil {
		return nil, err
	}
	if len(text) > fileBytesMax {
		return nil, fmt.Errorf("%s is not a key file: it is larger than %d bytes", f, fileBytesMax)
	}
	decoded, err := textfile.DecodeLenient(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f, err)
	}
	return f.parse(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(decoded))
}

func (f keyFile) parse(text string) (keys []fileKey, err error) {
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		b, err := hex.DecodeString(words[len(words)-1])
		if err != nil {
			b, err = base64.StdEncoding.DecodeString(words[len(words)-1])
		}
		if err != nil || len(b) != fileKeySize || len(words) > 2 {
			return nil, fmt.Errorf("%s, line %d: expected a 256-bit key in base64 or hexadecimal, in a UTF-8 file", f, i+1)
		}
		if len(words) == 2 && words[0] != fileKey(b).id() {
			return nil, fmt.Errorf("%s, line %d: the key does not match its id, so the line was modified", f, i+1)
		}
		keys = append(keys, fileKey(b))
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s contains no key", f)
	}
	return keys, nil
}

func (keyFile) owns(id string) bool { return strings.HasPrefix(id, filePrefix) }

func (f keyFile) Wrap(_ context.Context, key []byte) ([]byte, string, error) {
	keys, err := f.read()
	if err != nil {
		return nil, "", err
	}
	newest := keys[len(keys)-1]
	aead, err := newest.aead()
	if err != nil {
		return nil, "", err
	}
	return aead.Seal(nil, nil, key, nil), newest.id(), nil
}

func (f keyFile) Unwrap(_ context.Context, wrapped []byte, id string) ([]byte, error) {
	keys, err := f.read()
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, k := range keys {
		if ids = append(ids, k.id()); k.id() == id {
			aead, err := k.aead()
			if err != nil {
				return nil, err
			}
			return aead.Open(nil, nil, wrapped, nil)
		}
	}
	return nil, fmt.Errorf("%s does not contain this key, only %s", f, strings.Join(ids, ", "))
}

// Generate creates a key file that only its owner can read, and returns the id of the key. If add
// is set, it appends a key to an existing key file instead.
func Generate(path string, add bool) (id string, err error) {
	flags, text := os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileHeading
	if add {
		if _, err := keyFile(path).read(); err != nil {
			return "", err
		}
		flags, text = os.O_WRONLY|os.O_APPEND, ""
		old, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		if bytes.IndexByte(old, 0) >= 0 { // an appended line in UTF-8 would make the file unreadable
			return "", fmt.Errorf("cannot add a key to %s, which is UTF-16: %w", path, textfile.ErrEncoding)
		}
		if !bytes.HasSuffix(old, []byte("\n")) {
			text = "\n"
		}
	}
	file, err := os.OpenFile(path, flags, 0o600)
	if err != nil {
		return "", err
	}
	var k fileKey
	rand.Read(k[:])
	_, err = file.WriteString(text + k.id() + " " + base64.StdEncoding.EncodeToString(k[:]) + "\n")
	// Guarantee: the key is durable before any data depends on it.
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return "", err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", err
	}
	return k.id(), errors.Join(dir.Sync(), dir.Close()) // Guarantee: the file's name is durable too.
}
