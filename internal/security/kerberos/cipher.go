package kerberos

import (
	"errors"
	"fmt"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/types"
)

// encryptionTypes returns the supported encryption types, in order of preference.
func encryptionTypes() []int32 {
	return []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}
}

// sizesOf returns the sizes of a key and of a checksum in bytes. Both are 0 if the encryption type
// is not supported.
func sizesOf(encryptionType int32) (key, checksum int) {
	switch encryptionType {
	case etypeID.AES128_CTS_HMAC_SHA1_96:
		return 16, 12
	case etypeID.AES256_CTS_HMAC_SHA1_96:
		return 32, 12
	case etypeID.AES128_CTS_HMAC_SHA256_128:
		return 16, 16
	case etypeID.AES256_CTS_HMAC_SHA384_192:
		return 32, 24
	}
	return 0, 0
}

func checkEncryptionType(encryptionType int32) error {
	if size, _ := sizesOf(encryptionType); size != 0 {
		return nil
	}
	name := ""
	if encryptionType == etypeID.RC4_HMAC {
		name = " (RC4)"
	}
	return fmt.Errorf("encryption type %d%s is not supported: enable AES for the principal in the KDC", encryptionType, name)
}

// checkKey returns an error unless key is an AES key.
func checkKey(key types.EncryptionKey) error {
	if size, _ := sizesOf(key.KeyType); size != 0 && size != len(key.KeyValue) {
		return errors.New("a Kerberos key has the wrong size")
	}
	return checkEncryptionType(key.KeyType)
}

// confounderBytes is the size of the random block that precedes each plaintext.
const confounderBytes = 16

var errIntegrity = errors.New("the integrity check failed")

// decrypt verifies and decrypts a message. It checks the sizes first, because gokrb5 panics on a
// short ciphertext.
func decrypt(key types.EncryptionKey, usage uint32, ciphertext []byte) ([]byte, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	if _, checksum := sizesOf(key.KeyType); len(ciphertext) <= confounderBytes+checksum {
		return nil, errIntegrity
	}
	plaintext, err := crypto.DecryptMessage(ciphertext, key, usage)
	if err != nil {
		return nil, errIntegrity
	}
	return plaintext, nil
}

// unmarshaler is an ASN.1 type of gokrb5.
type unmarshaler interface{ Unmarshal([]byte) error }

// open decrypts a message and decodes it.
func open(key types.EncryptionKey, usage uint32, sealed types.EncryptedData, into unmarshaler) error {
	plaintext, err := decrypt(key, usage, sealed.Cipher)
	if err != nil {
		return err
	}
	if into.Unmarshal(plaintext) != nil {
		return errors.New("the decrypted message is malformed")
	}
	return nil
}

// checksum returns the keyed checksum of data.
func checksum(key types.EncryptionKey, usage uint32, data []byte) (types.Checksum, error) {
	e, err := crypto.GetEtype(key.KeyType)
	if err != nil {
		return types.Checksum{}, err
	}
	sum, err := e.GetChecksumHash(key.KeyValue, data, usage)
	return types.Checksum{CksumType: e.GetHashID(), Checksum: sum}, err
}

// newKey returns a random key of a supported encryption type.
func (h Host) newKey(encryptionType int32) types.EncryptionKey {
	size, _ := sizesOf(encryptionType)
	key := types.EncryptionKey{KeyType: encryptionType, KeyValue: make([]byte, size)}
	h.Random(key.KeyValue)
	return key
}

// newNumber returns a nonce or an initial sequence number. It is positive and has 30 bits, because
// implementations disagree about the sign of larger numbers.
func (h Host) newNumber() int {
	var b [4]byte
	h.Random(b[:])
	return max(1, int(b[0]&0x3f)<<24|int(b[1])<<16|int(b[2])<<8|int(b[3]))
}
