package resource

import (
	"cmp"
	"strings"
)

// The types of authentication.
const (
	SCRAMSHA512 = "scram-sha-512"
	SCRAMSHA256 = "scram-sha-256"
	SCRAM       = "scram"        // both SCRAM mechanisms
	TLS         = "tls"          // a client certificate that the operator issues
	TLSExternal = "tls-external" // a client certificate from another source
)

// Kafka's limits for the iterations of a SCRAM credential.
const iterationsMin, iterationsMax = 4096, 16384

// UserSpec is the spec of a KafkaUser.
type UserSpec struct {
	// UserName is the name of the user. The default is the name of the resource.
	UserName       string          `json:"userName,omitempty"`
	Authentication *Authentication `json:"authentication,omitempty"`
	Authorization  *Authorization  `json:"authorization,omitempty"`
	Quotas         *Quotas         `json:"quotas,omitempty"`
	Template       *UserTemplate   `json:"template,omitempty"` // only for the operator
}

// Authentication describes the credentials of a user.
type Authentication struct {
	Type string `json:"type"`
	// Password is the SCRAM password. Without it, a new user gets a generated password.
	Password   *Secret `json:"password,omitempty"`
	Iterations *int32  `json:"iterations,omitempty"`
	// ValidityDays and RenewalDays apply to the certificates that the operator issues.
	ValidityDays *int32 `json:"validityDays,omitempty"`
	RenewalDays  *int32 `json:"renewalDays,omitempty"`
}

// Authorization lists the ACLs of a user.
type Authorization struct {
	Type string    `json:"type"` // "simple"
	ACLs []ACLRule `json:"acls"`
}

// UserTemplate customizes the Secret in which the operator stores the credentials.
type UserTemplate struct {
	Secret *ObjectTemplate `json:"secret,omitempty"`
}

// ObjectTemplate customizes a Kubernetes object.
type ObjectTemplate struct {
	Metadata *MetadataTemplate `json:"metadata,omitempty"`
}

// MetadataTemplate holds additional labels and annotations.
type MetadataTemplate struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// Mechanisms returns the SASL names of the user's SCRAM mechanisms.
func (a *Authentication) Mechanisms() []string {
	switch {
	case a == nil:
		return nil
	case a.Type == SCRAM:
		return []string{"SCRAM-SHA-256", "SCRAM-SHA-512"}
	case a.Type == SCRAMSHA256 || a.Type == SCRAMSHA512:
		return []string{strings.ToUpper(a.Type)}
	}
	return nil
}

// IsTLS reports whether the user authenticates with a client certificate.
func (a *Authentication) IsTLS() bool { return a != nil && (a.Type == TLS || a.Type == TLSExternal) }

// Kind implements Spec.
func (*UserSpec) Kind() string { return KindUser }

// target returns the name in the user's principal. As in Strimzi, it is "CN=NAME" for a TLS user.
func (s *UserSpec) target(name string) string {
	if name = cmp.Or(s.UserName, name); s.Authentication.IsTLS() {
		return "CN=" + name
	}
	return name
}

func (s *UserSpec) check(c *checker) {
	name := c.r.Target()
	if c.claim("user "+name) && s.Quotas != nil {
		c.claim("the quota of " + (&QuotaSpec{User: &name}).target(""))
	}
	if a := s.Authentication; a != nil {
		const path = "spec.authentication"
		c.oneOf(path+".type", a.Type, SCRAMSHA512, SCRAMSHA256, SCRAM, TLS, TLSExternal)
		c.within(path+".iterations", a.Iterations, iterationsMin, iterationsMax)
		switch {
		case a.IsTLS() && (a.Password != nil || a.Iterations != nil):
			c.failf(path+".password", "password and iterations require a SCRAM type, not %s", a.Type)
		case a.Password != nil && a.Password.ValueFrom == nil:
			c.failf(path+".password", "%s.password.valueFrom is required", path)
		case a.Password != nil:
			a.Password.ValueFrom.check(c, path+".password.valueFrom")
		}
	}
	if a := s.Authorization; a != nil {
		c.oneOf("spec.authorization.type", a.Type, "simple")
		checkRules(c, "spec.authorization.acls", a.ACLs, "User:"+name)
	}
	s.Quotas.check(c, false)
}
