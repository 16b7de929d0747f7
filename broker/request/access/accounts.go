package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/policy/sasl"
)

// Certificate stands for a TLS client certificate where a SASL mechanism is expected.
const Certificate = "a certificate"

// managedPrefix starts the names of the users that nodes, the operator and the Helm chart create.
const managedPrefix = "moldau-"

// chartUser is the first user of the Helm chart.
const chartUser = "admin"

const accountRemedy = "use another name, or set moldau.password.accounts.exclusive=false"

// CheckAccount rejects a client to which an outside issuer has given the name of one of the cluster's
// own password accounts. All mechanisms share the namespace User, so that client would get the
// account's permissions. img may be nil.
func CheckAccount(set *config.Broker, img *metaimage.Image, listener, mechanism, user string) error {
	if isPassword(mechanism) || !set.ExclusiveAccounts || !isOwnAccount(set, img, user) {
		return nil
	}
	for _, to := range []config.Between{set.ToBrokers(), set.ToControllers()} {
		if to.Listener == listener && mechanismOf(to) == mechanism { // nodes can have one name for two mechanisms
			return nil
		}
	}
	return fmt.Errorf("the user %s is an account of the cluster, which authenticates with a password and not with %s: %s", user, mechanism, accountRemedy)
}

func isPassword(mechanism string) bool {
	return slices.Contains([]string{sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512}, mechanism)
}

// mechanismOf returns the mechanism with which nodes authenticate to each other.
func mechanismOf(to config.Between) string {
	if to.SASL {
		return to.Mechanism
	}
	return Certificate
}

func isOwnAccount(set *config.Broker, img *metaimage.Image, user string) bool {
	switch {
	case user == "":
		return false
	case user == set.ToBrokers().Login.User, user == set.ToControllers().Login.User:
		return true
	case set.FirstUser != nil && user == set.FirstUser.User && (user == chartUser || strings.HasPrefix(user, managedPrefix)):
		return true // any other first user is a person, who may also have a token
	}
	return strings.HasPrefix(user, managedPrefix) && img != nil && img.HasPassword(user)
}
