// Package fakes has the parts that the fakes of hosted services share. The fakes are in its
// subpackages. Each fake enforces the documented rules of its service, and shares no code with the
// connector that it tests. Only tests import these packages.
package fakes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Key returns the RSA key of the test user. It is generated once, because that is slow.
var Key = sync.OnceValue(func() *rsa.PrivateKey {
	key, _ := rsa.GenerateKey(rand.Reader, 2048) // the size is valid
	return key
})

// KeyPEM returns Key in PKCS #8 form.
func KeyPEM() string {
	der, _ := x509.MarshalPKCS8PrivateKey(Key()) // supports RSA
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// Claims holds the claims of a JSON Web Token.
type Claims struct {
	jwt.Claims
	Scope string `json:"scope"`
}

// Verify returns the claims of a token that Key has signed, and that has not expired.
func Verify(token string) (claims Claims, err error) {
	parsed, err := jwt.ParseSigned(token, []jose.SignatureAlgorithm{jose.RS256})
	if err == nil {
		err = parsed.Claims(&Key().PublicKey, &claims)
	}
	if err == nil && (claims.IssuedAt == nil || claims.Expiry == nil) {
		err = errors.New("the token needs the claims iat and exp")
	}
	if err != nil {
		return claims, err
	}
	for _, at := range []*jwt.NumericDate{claims.IssuedAt, claims.Expiry} {
		if *at > 1e12 { // Snowflake's SDK counts milliseconds
			*at /= 1000
		}
	}
	return claims, claims.Validate(jwt.Expected{})
}

// Serve serves HTTP/1.1 and unencrypted HTTP/2 on the loopback interface until the test ends, and
// returns the URL.
func Serve(t testing.TB, h http.Handler) string {
	server := httptest.NewUnstartedServer(h)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// Object is a JSON object.
type Object = map[string]any

// Respond sends a JSON response.
func Respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// Row is a row of a table. It holds the text of each value that is not null, by column name.
type Row = map[string]string
