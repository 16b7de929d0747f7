package kerberos

import (
	"fmt"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// principal is a Kerberos name, such as kafka/host@REALM.
type principal struct {
	parts []string
	realm string
}

// parsePrincipal parses a name. A name without a realm belongs to defaultRealm.
func parsePrincipal(text, defaultRealm string) (principal, error) {
	name, realm, given := strings.Cut(strings.TrimSpace(text), "@")
	if !given {
		realm = defaultRealm
	}
	p := principal{strings.Split(name, "/"), realm}
	switch {
	case slices.Contains(p.parts, "") || strings.Contains(realm, "@") || given && realm == "":
		return p, fmt.Errorf("invalid Kerberos principal %q: expected name@REALM or service/host@REALM", text)
	case realm == "":
		return p, fmt.Errorf("the Kerberos principal %q has no realm: append @REALM, or set default_realm in krb5.conf", text)
	}
	return p, nil
}

// ticketGranter returns the principal of the TGT that the KDC of realm from issues for realm to.
func ticketGranter(to, from string) principal { return principal{[]string{"krbtgt", to}, from} }

func (p principal) equal(o principal) bool {
	return p.realm == o.realm && slices.Equal(p.parts, o.parts)
}

func (p principal) wire() types.PrincipalName {
	return types.PrincipalName{NameType: nametype.KRB_NT_PRINCIPAL, NameString: p.parts}
}

// nameLenMax is the maximum length of a principal in a message.
const nameLenMax = 200

// String returns the name in a form that is safe for messages, even if an unauthenticated client
// chose it.
func (p principal) String() string {
	quoted := fmt.Sprintf("%.*q", nameLenMax, strings.Join(p.parts, "/")+"@"+p.realm)
	return quoted[1 : len(quoted)-1]
}
