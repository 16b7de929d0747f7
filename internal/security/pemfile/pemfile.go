// Package pemfile reads PEM files as editors save them, and as users concatenate them. The standard
// library silently skips a block whose first or last line has other text, such as a byte order mark.
package pemfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// Remedy completes the error about a file in which no block was found.
const Remedy = "convert a binary file to PEM, or save the text as UTF-8"

// ReadFile reads a file from some file system. [os.ReadFile] is one.
type ReadFile func(path string) ([]byte, error)

// Read returns a PEM file as UTF-8. It returns a DER file or a keystore unchanged.
func Read(read ReadFile, path string) ([]byte, error) {
	raw, err := read(path)
	if err != nil {
		return nil, err
	}
	text, err := textfile.ToUTF8(raw)
	if err != nil {
		return nil, &os.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

// Blocks returns the valid blocks of a text, and ignores everything between them.
func Blocks(text []byte) (all []*pem.Block) {
	begin, end, dashes := []byte("-----BEGIN "), []byte("-----END "), []byte("-----")
	text = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)))
	for _, piece := range bytes.Split(text, begin)[1:] {
		body, rest, _ := bytes.Cut(piece, end)
		name, _, _ := bytes.Cut(rest, dashes)
		block, _ := pem.Decode(slices.Concat(begin, body, end, name, dashes))
		if block != nil {
			all = append(all, block)
		}
	}
	return all
}

// clean returns only the blocks of a text, in the form that the standard library reads.
func clean(text []byte) (out []byte) {
	for _, block := range Blocks(text) {
		out = append(out, pem.EncodeToMemory(block)...)
	}
	return out
}

// Pool returns the certificates of a text. ok is false if there is none.
func Pool(text []byte) (pool *x509.CertPool, ok bool) {
	pool = x509.NewCertPool()
	return pool, pool.AppendCertsFromPEM(clean(text))
}

// LoadKeyPair is like [tls.LoadX509KeyPair].
func LoadKeyPair(read ReadFile, certFile, keyFile string) (tls.Certificate, error) {
	chain, err := Read(read, certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(read, keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(clean(chain), clean(key))
}
