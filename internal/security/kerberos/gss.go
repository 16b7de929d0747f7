package kerberos

import (
	"bytes"
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// The tokens that establish a context start with the object identifier of Kerberos 5 and a token
// id (RFC 4121, section 4.1).
const (
	mechanismOID = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"
	tokenAPReq   = mechanismOID + "\x01\x00"
	tokenAPRep   = mechanismOID + "\x02\x00"
	contextTag   = asn1.Tag(0x60) // [APPLICATION 0]
)

// The authenticator's checksum carries the flags of the context (RFC 4121, section 4.1.1).
const (
	gssChecksumType  = 0x8003
	gssChecksumBytes = 24
	gssFlagsOffset   = 20
	gssFlagMutual    = 2
	gssFlagIntegrity = 32
)

// noSecurityLayer is the SASL security layer that this package offers and selects, followed by a
// maximum message size of 0 (RFC 4752, section 3.3).
const noSecurityLayer = "\x01\x00\x00\x00"

// frame returns a context token.
func frame(prefix string, message []byte) ([]byte, error) {
	var b cryptobyte.Builder
	b.AddASN1(contextTag, func(b *cryptobyte.Builder) { b.AddBytes(append([]byte(prefix), message...)) })
	return b.Bytes()
}

// unframe returns the message in a context token.
func unframe(prefix string, token cryptobyte.String) (message []byte, ok bool) {
	var body cryptobyte.String
	if !token.ReadASN1(&body, contextTag) {
		return nil, false
	}
	return bytes.CutPrefix(body, []byte(prefix))
}

// The layout of a Wrap token (RFC 4121, section 4.2.6.2).
const (
	wrapHeaderBytes    = 16
	wrapFromAcceptor   = 1
	wrapSealed         = 2
	wrapAcceptorSubkey = 4
)

// gssContext is one side of an established security context. SASL wraps exactly one message in each
// direction, so the receiver needs no sequence numbers.
type gssContext struct {
	key            types.EncryptionKey
	acceptor       bool // this side is the acceptor
	acceptorSubkey bool // the acceptor chose key
	sequence       uint64
}

func wrapUsage(fromAcceptor bool) uint32 {
	if fromAcceptor {
		return keyusage.GSSAPI_ACCEPTOR_SEAL
	}
	return keyusage.GSSAPI_INITIATOR_SEAL
}

// wrap returns a Wrap token with integrity protection and without encryption.
func (c *gssContext) wrap(payload []byte) ([]byte, error) {
	header := binary.BigEndian.AppendUint64([]byte{5, 4, 0, 0xff, 0, 0, 0, 0}, c.sequence)
	if c.acceptor {
		header[2] |= wrapFromAcceptor
	}
	if c.acceptorSubkey {
		header[2] |= wrapAcceptorSubkey
	}
	sum, err := checksum(c.key, wrapUsage(c.acceptor), slices.Concat(payload, header))
	header[5] = byte(len(sum.Checksum))
	return slices.Concat(header, payload, sum.Checksum), err
}

var errWrapToken = errors.New("the GSSAPI Wrap token is malformed or has a wrong checksum")

// unwrap verifies the peer's Wrap token and returns its payload.
func (c *gssContext) unwrap(token []byte) ([]byte, error) {
	if len(token) <= wrapHeaderBytes || token[0] != 5 || token[1] != 4 || (token[2]&wrapFromAcceptor != 0) == c.acceptor {
		return nil, errWrapToken
	}
	header, body := bytes.Clone(token[:wrapHeaderBytes]), token[wrapHeaderBytes:]
	extra, rotation := int(binary.BigEndian.Uint16(header[4:])), int(binary.BigEndian.Uint16(header[6:]))%len(body)
	body = slices.Concat(body[rotation:], body[:rotation]) // Windows rotates the checksum to the front
	clear(header[6:8])
	if header[2]&wrapSealed != 0 {
		plaintext, err := decrypt(c.key, wrapUsage(!c.acceptor), body)
		padded, ok := bytes.CutSuffix(plaintext, header)
		if err != nil || !ok || extra > len(padded) {
			return nil, errWrapToken
		}
		return padded[:len(padded)-extra], nil
	}
	if extra > len(body) {
		return nil, errWrapToken
	}
	clear(header[4:6])
	payload := body[:len(body)-extra]
	sum, err := checksum(c.key, wrapUsage(!c.acceptor), slices.Concat(payload, header))
	if err != nil || !hmac.Equal(sum.Checksum, body[len(payload):]) {
		return nil, errWrapToken
	}
	return payload, nil
}

// unwrapLayers verifies the peer's message about SASL security layers. The message must allow a
// connection without a security layer. Like Kafka, the acceptor ignores the authorization id that
// may follow.
func (c *gssContext) unwrapLayers(token []byte) error {
	payload, err := c.unwrap(token)
	if err == nil && (len(payload) < len(noSecurityLayer) || payload[0]&noSecurityLayer[0] == 0) {
		return errors.New("the peer requires a SASL security layer, which is not supported: use SASL_SSL for encryption")
	}
	return err
}
