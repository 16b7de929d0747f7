package wire

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"

	"filippo.io/edwards25519"
)

// Capability flags.
const (
	longPassword     = 1
	protocol41       = 1 << 9
	useTLS           = 1 << 11
	transactions     = 1 << 13
	secureConnection = 1 << 15
	pluginAuth       = 1 << 19
)

// Authentication plugins.
const (
	nativePlugin  = "mysql_native_password"
	cachingPlugin = "caching_sha2_password"
	sha256Plugin  = "sha256_password"
	clearPlugin   = "mysql_clear_password"
	ed25519Plugin = "client_ed25519"
)

const (
	// nonceBytes is the size of the challenge of all plugins except ed25519Plugin.
	nonceBytes = 20
	// authRoundsMax is the maximum number of packets that the server may send to authenticate.
	authRoundsMax = 8
)

// ErrNoTLS is returned if TLS is required and the server does not support it.
var ErrNoTLS = errors.New("the server does not support TLS")

func (c *Conn) handshake(config Config) error {
	packet, err := c.ReadPacket()
	if err != nil {
		return err
	}
	a := &authenticator{password: []byte(config.Password), plugin: nativePlugin}
	hello := Cursor{B: packet}
	version := hello.Uint(1)
	hello.Terminated() // the server's version
	c.ID = uint32(hello.Uint(4))
	a.nonce = bytes.Clone(hello.Take(8))
	offered := hello.Uint(3) >> 8
	hello.Take(16)
	a.nonce = append(a.nonce, hello.Take(nonceBytes-8)...)
	if hello.Terminated(); hello.Failed || version != 10 || offered&protocol41 == 0 {
		return errors.New("the server does not use the MySQL protocol")
	}
	if string(hello.Terminated()) == cachingPlugin {
		a.plugin = cachingPlugin
	}
	flags := uint32(longPassword | protocol41 | transactions | secureConnection | pluginAuth)
	if a.encrypted = config.TLS != nil && offered&useTLS != 0; a.encrypted {
		flags |= useTLS
	} else if config.TLS != nil && !config.OptionalTLS {
		return ErrNoTLS
	}
	const utf8mb4 = 45
	header := append(binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, flags), 1<<30), utf8mb4)
	header = append(header, make([]byte, 23)...)
	if a.encrypted {
		if c.in.Buffered() > 0 { // these bytes would appear to be encrypted
			return ErrMalformed
		}
		if err := c.writePacket(header); err != nil {
			return err
		}
		c.conn = tls.Client(c.conn, config.TLS)
	}
	proof, _ := a.start() // both initial plugins succeed
	if err := c.writePacket(slices.Concat(header, []byte(config.User), []byte{0, byte(len(proof))}, proof, []byte(a.plugin), []byte{0})); err != nil {
		return err
	}
	return c.authenticate(a)
}

// authenticate responds to the server's challenges until it accepts or rejects the user.
func (c *Conn) authenticate(a *authenticator) error {
	for range authRoundsMax {
		packet, err := c.ReadPacket()
		if err != nil || packet[0] == 0 {
			return err
		}
		var response []byte
		if body := (Cursor{B: packet[1:]}); packet[0] == 0xfe { // switch to another plugin
			a.plugin = string(body.Terminated())
			a.nonce = bytes.Clone(body.B)
			response, err = a.start()
		} else {
			response, err = a.next(body.B)
		}
		if err == nil && response != nil {
			err = c.writePacket(response)
		}
		if err != nil {
			return err
		}
	}
	return ErrMalformed
}

// authenticator computes the responses of an authentication plugin.
type authenticator struct {
	plugin          string
	password, nonce []byte
	encrypted       bool
}

// start returns the first response.
func (a *authenticator) start() ([]byte, error) {
	switch {
	case a.plugin == clearPlugin && a.encrypted, a.plugin == sha256Plugin && (a.encrypted || len(a.password) == 0):
		return append(a.password, 0), nil
	case a.plugin == clearPlugin:
		return nil, errors.New("the server requests the password in clear text, which requires TLS")
	case a.plugin != nativePlugin && a.plugin != cachingPlugin && a.plugin != sha256Plugin && a.plugin != ed25519Plugin:
		return nil, fmt.Errorf("the authentication plugin %s is not supported", a.plugin)
	case len(a.nonce) < nonceBytes:
		return nil, ErrMalformed
	case a.plugin == ed25519Plugin:
		return a.sign(), nil
	case a.plugin == sha256Plugin:
		return []byte{1}, nil // requests the public key
	case len(a.password) == 0:
		return []byte{}, nil
	case a.plugin == cachingPlugin:
		once := sha256.Sum256(a.password)
		twice := sha256.Sum256(once[:])
		mask := sha256.Sum256(slices.Concat(twice[:], a.nonce[:nonceBytes]))
		return xor(once[:], mask[:]), nil
	}
	once := sha1.Sum(a.password)
	twice := sha1.Sum(once[:])
	mask := sha1.Sum(slices.Concat(a.nonce[:nonceBytes], twice[:]))
	return xor(once[:], mask[:]), nil
}

// next returns the response to further data from the SHA-2 plugins, or nil if they expect none.
func (a *authenticator) next(data []byte) ([]byte, error) {
	const cached, notCached = "\x03", "\x04"
	switch {
	case string(data) == cached:
		return nil, nil
	case string(data) == notCached && a.encrypted:
		return append(a.password, 0), nil
	case string(data) == notCached:
		return []byte{2}, nil // requests the public key
	}
	block, _ := pem.Decode(data)
	if block == nil || len(a.nonce) < nonceBytes {
		return nil, ErrMalformed
	}
	parsed, _ := x509.ParsePKIXPublicKey(block.Bytes)
	key, ok := parsed.(*rsa.PublicKey)
	if !ok {
		return nil, ErrMalformed
	}
	return rsa.EncryptOAEP(sha1.New(), rand.Reader, key, xor(append(a.password, 0), a.nonce[:nonceBytes]), nil)
}

// sign returns the Ed25519 signature of the nonce. MariaDB uses the password as the seed, and
// crypto/ed25519 accepts only seeds of 32 bytes.
func (a *authenticator) sign() []byte {
	scalar := func(parts ...[]byte) *edwards25519.Scalar {
		sum := sha512.Sum512(slices.Concat(parts...))
		s, _ := edwards25519.NewScalar().SetUniformBytes(sum[:]) // the length is correct
		return s
	}
	point := func(s *edwards25519.Scalar) []byte { return new(edwards25519.Point).ScalarBaseMult(s).Bytes() }
	seed := sha512.Sum512(a.password)
	secret, _ := edwards25519.NewScalar().SetBytesWithClamping(seed[:32]) // the length is correct
	r := scalar(seed[32:], a.nonce)
	commitment := point(r)
	k := scalar(commitment, point(secret), a.nonce)
	return append(commitment, k.MultiplyAdd(k, secret, r).Bytes()...)
}

// xor returns data combined with a repeating mask.
func xor(data, mask []byte) []byte {
	out := make([]byte, len(data))
	for i := range out {
		out[i] = data[i] ^ mask[i%len(mask)]
	}
	return out
}
