package client

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// delegationToken returns a SASL mechanism that authenticates with the id of a delegation token and
// its HMAC in base64.
func delegationToken(mechanism, id, hmac string) (sasl.Mechanism, error) {
	auth := scram.Auth{User: id, Pass: hmac, IsToken: true}
	switch mechanism {
	case "SCRAM-SHA-256":
		return auth.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return auth.AsSha512Mechanism(), nil
	}
	return nil, fmt.Errorf("a delegation token (tokenauth=true) requires sasl.mechanism SCRAM-SHA-256 or SCRAM-SHA-512, not %s", mechanism)
}
