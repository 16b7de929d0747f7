package secure

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/secure/internal/jks"
	"github.com/moldau/moldau/secure/internal/pbe"
)

// Source supplies properties and files.
type Source struct {
	// Get returns a property and whether it is set. For some properties, empty differs from unset.
	Get  func(setting string) (text string, set bool)
	Read func(file string) ([]byte, error)
	// Post sends a form to an OAuth provider with basic authentication. If it is nil, clients
	// cannot request tokens. Now returns the time, and is used only for those tokens.
	Post func(url, user, password, form string) (body []byte, status int, err error)
	Now  func() time.Time
}

func (s Source) text(setting string) string {
	text, _ := s.Get(setting)
	return text
}

// asn1Sequence is the first byte of every PKCS12 file.
const asn1Sequence = 0x30

var errUnknownKind = errors.New("the file is not in PKCS12, JKS or PEM format: if it is PEM text, save it as UTF-8")

// kind detects a keystore's format from its contents, regardless of the configured type. Users
// often configure JKS for a PKCS12 file, which Java accepts. It returns "" for an unknown format.
func kind(b []byte) string {
	switch {
	case jks.Is(b):
		return "JKS"
	case bytes.Contains(b, []byte("-----BEGIN ")): // openssl can write a lot of text before the first block
		return "PEM"
	case !bytes.HasPrefix(b, []byte{asn1Sequence}):
		return ""
	}
	return "PKCS12"
}

// keyPairs returns the local keys with their certificates. TLS uses the first one that the peer
// supports.
func (s Source) keyPairs() ([]tls.Certificate, error) {
	if key, chain := s.text("ssl.keystore.key"), s.text("ssl.keystore.certificate.chain"); key != "" || chain != "" {
		if key == "" || chain == "" {
			return nil, errors.New("ssl.keystore.key and ssl.keystore.certificate.chain must be set together")
		}
		pair, err := s.fromPEM([]byte(inline(key) + "\n" + inline(chain)))
		if err != nil {
			return nil, fmt.Errorf("ssl.keystore.key with ssl.keystore.certificate.chain: %w", err)
		}
		return []tls.Certificate{*pair}, nil
	}
	file := s.text("ssl.keystore.location")
	if file == "" {
		return nil, nil
	}
	b, err := s.readKeystore(file)
	if err != nil {
		return nil, fmt.Errorf("ssl.keystore.location: %w", err)
	}
	var pairs []tls.Certificate
	switch kind(b) {
	case "PEM":
		var pair *tls.Certificate
		if pair, err = s.fromPEM(b); err == nil {
			pairs = []tls.Certificate{*pair}
		}
	case "JKS":
		pairs, err = s.fromJKS(b)
	case "PKCS12":
		pairs, err = s.fromPKCS12(b)
	default:
		err = errUnknownKind
	}
	if err != nil {
		return nil, fmt.Errorf("ssl.keystore.location %s: %w", file, err)
	}
	return pairs, nil
}

// readKeystore reads a keystore file. In a mounted Kubernetes TLS secret, tls-combined.pem is an
// optional concatenation of tls.key and tls.crt, so those files replace it if it is missing.
func (s Source) readKeystore(file string) ([]byte, error) {
	b, err := pemfile.Read(s.Read, file)
	dir, combined := strings.CutSuffix(file, "/tls-combined.pem")
	if !combined || !errors.Is(err, fs.ErrNotExist) {
		return b, err
	}
	key, keyErr := pemfile.Read(s.Read, dir+"/tls.key")
	chain, chainErr := pemfile.Read(s.Read, dir+"/tls.crt")
	if pairErr := cmp.Or(keyErr, chainErr); pairErr != nil {
		return nil, fmt.Errorf("%w, and tls.key with tls.crt cannot replace it: %w", err, pairErr)
	}
	return slices.Concat(key, chain), nil
}

// inline restores PEM text from a property value, in which spaces or \n replace the line breaks.
func inline(text string) string {
	text = strings.ReplaceAll(text, `\n`, "\n")
	if strings.Contains(strings.TrimSpace(text), "\n") {
		return text
	}
	var b strings.Builder
	for rest := text; ; {
		_, after, ok := strings.Cut(rest, "-----BEGIN ")
		if !ok {
			return b.String()
		}
		name, after, _ := strings.Cut(after, "-----")
		body, after, _ := strings.Cut(after, "-----END ")
		_, rest, _ = strings.Cut(after, "-----")
		fmt.Fprintf(&b, "-----BEGIN %s-----\n%s\n-----END %s-----\n", name, strings.Join(strings.Fields(body), "\n"), name)
	}
}

func (s Source) fromPEM(b []byte) (*tls.Certificate, error) {
	var pair tls.Certificate
	for _, block := range pemfile.Blocks(b) {
		switch {
		case block.Type == "CERTIFICATE":
			pair.Certificate = append(pair.Certificate, block.Bytes)
		case strings.HasSuffix(block.Type, "PRIVATE KEY") && pair.PrivateKey == nil:
			key, err := s.privateKey(block)
			if err != nil {
				return nil, err
			}
			pair.PrivateKey = key
		}
	}
	if pair.PrivateKey == nil {
		return nil, errors.New("no private key found")
	}
	pair, err := matched(pair)
	return &pair, err
}

// privateKey parses a PEM private key in any common format.
func (s Source) privateKey(block *pem.Block) (crypto.PrivateKey, error) {
	password := s.text("ssl.key.password")
	if block.Type == "ENCRYPTED PRIVATE KEY" {
		if password == "" {
			return nil, errors.New("the private key is encrypted: set ssl.key.password")
		}
		return decryptKey(block.Bytes, password)
	}
	if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if block.Headers["DEK-Info"] != "" {
		return nil, errors.New("the private key uses legacy PEM encryption: convert it with 'openssl pkcs8 -topk8'")
	}
	return nil, errors.New("unsupported private key type: use RSA, ECDSA or Ed25519")
}

// decryptKey decrypts and parses an encrypted PKCS8 key.
func decryptKey(der []byte, password string) (crypto.PrivateKey, error) {
	plain, err := pbe.Decrypt(der, password)
	if errors.Is(err, pbe.ErrUnsupported) { // OpenSSL has more schemes than Java, such as scrypt
		key, other := pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
		if other != nil {
			return nil, fmt.Errorf("cannot decrypt the private key with ssl.key.password, or it has the %w: convert it with 'openssl pkcs8 -topk8'", err)
		}
		return key, nil
	}
	if err != nil || !readDER(plain, new([]asn1.RawValue)) {
		return nil, errors.New("cannot decrypt the private key with ssl.key.password")
	}
	key, err := x509.ParsePKCS8PrivateKey(plain)
	if err != nil {
		return nil, errors.New("unsupported private key type: use RSA, ECDSA or Ed25519")
	}
	return key, nil
}

// fromJKS returns the keys of a JKS or JCEKS keystore.
func (s Source) fromJKS(b []byte) ([]tls.Certificate, error) {
	entries, err := jks.Parse(b)
	if err != nil {
		return nil, err
	}
	if !jks.Verify(b, s.text("ssl.keystore.password")) {
		return nil, errors.New("cannot open the keystore with ssl.keystore.password")
	}
	password := cmp.Or(s.text("ssl.key.password"), s.text("ssl.keystore.password"))
	keys := slices.DeleteFunc(entries, func(e jks.Entry) bool { return e.Key == nil })
	return usable(keys, func(e jks.Entry) (tls.Certificate, error) {
		key, err := decryptKey(e.Key, password)
		if err != nil {
			return tls.Certificate{}, err
		}
		return matched(tls.Certificate{PrivateKey: key, Certificate: e.Chain})
	})
}

func (s Source) fromPKCS12(b []byte) ([]tls.Certificate, error) {
	password := s.text("ssl.keystore.password")
	keyPassword := s.text("ssl.key.password")
	if keyPassword == password {
		keyPassword = ""
	}
	return usable(splitPKCS12(b, password, keyPassword), func(store []byte) (pair tls.Certificate, err error) {
		key, leaf, chain, err := pkcs12.DecodeChain(store, password)
		switch {
		case errors.Is(err, pkcs12.ErrIncorrectPassword):
			return pair, errors.New("cannot open the keystore with ssl.keystore.password")
		case err != nil:
			return pair, fmt.Errorf("not a PKCS12 keystore with a private key, or the key needs ssl.key.password: %w", err)
		}
		return matched(tls.Certificate{PrivateKey: key, Certificate: chainOf(key, append(chain, leaf))})
	})
}

// usable opens the keys of a keystore and skips unusable ones, such as a DSA key next to an RSA
// key. If none is usable, it returns the first key's error.
func usable[Entry any](entries []Entry, open func(Entry) (tls.Certificate, error)) (pairs []tls.Certificate, err error) {
	for _, entry := range entries {
		pair, failed := open(entry)
		if failed == nil {
			pairs = append(pairs, pair)
		}
		err = cmp.Or(err, failed)
	}
	if len(pairs) == 0 {
		return nil, cmp.Or(err, errors.New("no private key found"))
	}
	return pairs, nil
}

// chainOf orders the certificates of a PKCS12 keystore: the key's certificate first, and each
// issuer after its subject. Java does not order them, and keystores often contain the CA
// certificate too.
func chainOf(key crypto.PrivateKey, all []*x509.Certificate) (chain [][]byte) {
	i := slices.IndexFunc(all, func(c *x509.Certificate) bool { return isOf(key, c) })
	if i < 0 {
		return [][]byte{all[0].Raw} // matched reports the mismatch
	}
	for i >= 0 {
		c := all[i]
		chain, all = append(chain, c.Raw), slices.Delete(all, i, i+1)
		i = slices.IndexFunc(all, func(by *x509.Certificate) bool {
			return bytes.Equal(by.RawSubject, c.RawIssuer) && !bytes.Equal(by.Raw, c.Raw)
		})
	}
	return chain
}

// isOf reports whether c is the certificate of key.
func isOf(key crypto.PrivateKey, c *x509.Certificate) bool {
	signer, ok := key.(crypto.Signer)
	public, comparable := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return ok && comparable && public.Equal(signer.Public())
}

// matched checks that the first certificate belongs to the key.
func matched(pair tls.Certificate) (tls.Certificate, error) {
	if len(pair.Certificate) == 0 {
		return pair, errors.New("no certificate found")
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return pair, fmt.Errorf("invalid certificate: %w", err)
	}
	pair.Leaf = leaf
	if !isOf(pair.PrivateKey, leaf) {
		return pair, errors.New("the first certificate does not match the private key")
	}
	return pair, nil
}

// trusted returns the trusted CA certificates. nil means the system's.
func (s Source) trusted() (*x509.CertPool, error) {
	var b []byte
	name := "ssl.truststore.certificates"
	if text := s.text(name); text != "" {
		b = []byte(inline(text))
	} else {
		name = "ssl.truststore.location"
		file := s.text(name)
		if file == "" {
			return nil, nil
		}
		var err error
		b, err = pemfile.Read(s.Read, file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		name += " " + file
	}
	pool, n := x509.NewCertPool(), 0
	add := func(c *x509.Certificate) { pool.AddCert(c); n++ }
	var err error
	switch kind(b) {
	case "PEM":
		for _, block := range pemfile.Blocks(b) {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
				add(c)
			}
		}
	case "JKS":
		err = s.trustJKS(b, add)
	case "PKCS12":
		err = s.trustPKCS12(b, add)
	default:
		err = errUnknownKind
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", name, err)
	case n == 0:
		return nil, fmt.Errorf("%s has no certificate", name)
	}
	return pool, nil
}

// trustJKS adds the certificates that Java trusts in a JKS or JCEKS file: its trusted entries, and
// the first certificate of each key. Kafka reads a truststore without its password.
func (s Source) trustJKS(b []byte, add func(*x509.Certificate)) error {
	entries, err := jks.Parse(b)
	if password := s.text("ssl.truststore.password"); err == nil && password != "" && !jks.Verify(b, password) {
		return errors.New("cannot open the truststore with ssl.truststore.password")
	}
	for _, e := range entries {
		if len(e.Chain) == 0 {
			continue
		}
		if c, err := x509.ParseCertificate(e.Chain[0]); err == nil {
			add(c)
		}
	}
	return err
}

func (s Source) trustPKCS12(b []byte, add func(*x509.Certificate)) error {
	password := s.text("ssl.truststore.password")
	list, err := pkcs12.DecodeTrustStore(b, password)
	if err != nil { // Java's cacerts has no password, and Java opens it with any
		list, err = pkcs12.DecodeTrustStore(b, "")
	}
	if err != nil { // created by openssl, which does not mark trusted certificates
		_, leaf, chain, err2 := pkcs12.DecodeChain(splitPKCS12(b, password, "")[0], password)
		if err2 != nil {
			return errors.New("cannot open the truststore with ssl.truststore.password, or it contains no certificates")
		}
		list = append(chain, leaf)
	}
	for _, c := range list {
		add(c)
	}
	return nil
}
