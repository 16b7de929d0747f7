package sasl

import (
	"crypto/hmac"
	"crypto/sha512"
	"strings"
)

// TokenHMAC returns the HMAC of a delegation token, as Kafka computes it. The token's SCRAM
// password is the HMAC in base64.
func TokenHMAC(secret, id string) []byte {
	m := hmac.New(sha512.New, []byte(secret))
	m.Write([]byte(id)) // a hash never fails
	return m.Sum(nil)
}

// namesToken reports whether the client's first message, "n=user,r=nonce,…", has the extension
// tokenauth=true.
func namesToken(bare string) bool {
	for field := range strings.SplitSeq(bare, ",") {
		if value, ok := strings.CutPrefix(field, "tokenauth="); ok {
			return strings.EqualFold(value, "true")
		}
	}
	return false
}
