package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Sizes of XAES-256-GCM (https://c2sp.org/XAES-256-GCM), in bytes.
const (
	// KeySize is the size of every key.
	KeySize = 32
	// NonceSize is the size of a nonce. Its first half selects a subkey, and its second half is the
	// nonce of AES-GCM.
	NonceSize = 24
	halfSize  = NonceSize / 2
	tagSize   = 16
)

const (
	// subkeyUsesMax is the number of messages that one subkey seals. It keeps the probability that
	// two of their random 96-bit nonces are equal below 2^-40.
	subkeyUsesMax = 1 << 28
	// subkeysCached is the number of subkeys that a Cipher caches for decryption.
	subkeysCached = 4
)

// Cipher is XAES-256-GCM with random nonces. Deriving a subkey costs more than encrypting a small
// batch, so a Cipher reuses the first half of its nonces. It is safe for concurrent use.
type Cipher struct {
	block   cipher.Block
	k1      [aes.BlockSize]byte // the CMAC subkey
	sealing atomic.Pointer[subkey]
	opening [subkeysCached]atomic.Pointer[subkey]
	evicted atomic.Uint32
}

// subkey is AES-256-GCM under the key that the first half of a nonce selects.
type subkey struct {
	half [halfSize]byte
	gcm  cipher.AEAD
	uses atomic.Int64
}

// NewCipher returns the Cipher of a key.
func NewCipher(key [KeySize]byte) *Cipher {
	c := &Cipher{block: newBlock(key[:])}
	c.block.Encrypt(c.k1[:], c.k1[:])
	var carry byte
	for i := len(c.k1) - 1; i >= 0; i-- {
		c.k1[i], carry = c.k1[i]<<1|carry, c.k1[i]>>7
	}
	c.k1[len(c.k1)-1] ^= carry * 0x87
	return c
}

func newBlock(key []byte) cipher.Block {
	block, err := aes.NewCipher(key)
	invariant.Check(err == nil, "AES: %v", err)
	return block
}

// derive returns the subkey for the first half of a nonce.
func (c *Cipher) derive(half [halfSize]byte) *subkey {
	var key [KeySize]byte
	for i, m := range [][]byte{key[:aes.BlockSize], key[aes.BlockSize:]} {
		m[1], m[2] = byte(i+1), 'X'
		copy(m[4:], half[:])
		subtle.XORBytes(m, m, c.k1[:])
		c.block.Encrypt(m, m)
	}
	gcm, err := cipher.NewGCM(newBlock(key[:]))
	invariant.Check(err == nil, "GCM: %v", err)
	return &subkey{half: half, gcm: gcm}
}

// Seal appends a fresh nonce, the ciphertext of plain and the tag to dst.
func (c *Cipher) Seal(dst, plain, context []byte, entropy clock.Entropy) []byte {
	s := c.sealing.Load()
	if s == nil || s.uses.Add(1) >= subkeyUsesMax {
		var half [halfSize]byte
		entropy.Read(half[:])
		s = c.derive(half)
		c.sealing.Store(s)
	}
	dst = append(slices.Grow(dst, NonceSize+len(plain)+tagSize), s.half[:]...)
	dst = dst[:len(dst)+halfSize]
	nonce := dst[len(dst)-halfSize:]
	entropy.Read(nonce)
	return s.gcm.Seal(dst, nonce, plain, context)
}

// Open appends the plaintext of a result of Seal to dst. It returns false if the key or the context
// differs or if sealed was modified.
func (c *Cipher) Open(dst, sealed, context []byte) ([]byte, bool) {
	if len(sealed) < NonceSize+tagSize {
		return dst, false
	}
	out, err := c.subkeyOf([halfSize]byte(sealed)).gcm.Open(dst, sealed[halfSize:NonceSize], sealed[NonceSize:], context)
	if err != nil {
		return dst, false
	}
	return out, true
}

func (c *Cipher) subkeyOf(half [halfSize]byte) *subkey {
	if s := c.sealing.Load(); s != nil && s.half == half {
		return s
	}
	for i := range c.opening {
		if s := c.opening[i].Load(); s != nil && s.half == half {
			return s
		}
	}
	s := c.derive(half)
	c.opening[c.evicted.Add(1)%subkeysCached].Store(s)
	return s
}
