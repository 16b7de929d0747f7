package hosted

import (
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"regexp"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/youmark/pkcs8"
)

// ParseRSAKey parses an RSA private key in PKCS #8 or PKCS #1 form. It accepts PEM, and PEM without
// its header lines or line breaks, as people paste it into a property. Its errors never contain the
// key.
func ParseRSAKey(text, passphrase string) (*rsa.PrivateKey, error) {
	text = regexp.MustCompile(`-----[A-Z ]+-----|\\[rn]|[\s\x{feff}]`).ReplaceAllString(text, "")
	der, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(der) == 0 {
		return nil, errors.New("the private key is not in PEM or base64 format")
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil && passphrase == "" {
		return nil, errors.New("the private key is invalid, or it is encrypted and needs a passphrase")
	}
	if err != nil {
		if key, err = pkcs8.ParsePKCS8PrivateKey(der, []byte(passphrase)); err != nil {
			return nil, errors.New("cannot decrypt the private key: check the passphrase, or convert the key with 'openssl pkcs8 -topk8 -v2 aes256'")
		}
	}
	if key, ok := key.(*rsa.PrivateKey); ok {
		return key, nil
	}
	return nil, errors.New("the private key is not an RSA key")
}

// SignJWT returns a JSON Web Token with the given claims, signed with RS256.
func SignJWT(key *rsa.PrivateKey, claims map[string]any) (string, error) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: key}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(claims).Serialize()
}
