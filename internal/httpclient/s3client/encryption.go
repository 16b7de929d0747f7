package s3client

import (
	"errors"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Encryption is the server-side encryption that uploads request. The zero value requests none.
type Encryption struct {
	Algorithm types.ServerSideEncryption
	KeyID     *string
}

// NewEncryption validates an algorithm and a KMS key. Both are optional, and a key implies aws:kms.
func NewEncryption(algorithm, keyID string) (e Encryption, err error) {
	if keyID != "" {
		e = Encryption{types.ServerSideEncryptionAwsKms, &keyID}
	}
	switch name := strings.ToLower(algorithm); {
	case name == "aws:kms" || name == "aws:kms:dsse":
		e.Algorithm = types.ServerSideEncryption(name)
	case name == "aes256" && keyID == "":
		e.Algorithm = types.ServerSideEncryptionAes256
	case name != "":
		return e, errors.New("the server-side encryption must be aws:kms, aws:kms:dsse, or AES256 without a KMS key")
	}
	return e, nil
}

// SetHeaders adds the encryption to an upload that the SDK does not build.
func (e Encryption) SetHeaders(h http.Header) {
	if e.Algorithm != "" {
		h.Set("X-Amz-Server-Side-Encryption", string(e.Algorithm))
	}
	if e.KeyID != nil {
		h.Set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", *e.KeyID)
	}
}
