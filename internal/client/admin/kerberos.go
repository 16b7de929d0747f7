package admin

import (
	"cmp"
	"fmt"
	"strings"
)

// Kerberos holds options for GSSAPI that override Kafka client properties.
type Kerberos struct {
	// Principal is optional without a keytab, because the ticket cache names the principal.
	Principal string
	// Keytab is the path of a keytab. If it is empty, the client uses the ticket that kinit obtained.
	Keytab string
	// Service is the first component of the brokers' principals. The default is kafka.
	Service string
}

// Apply enables GSSAPI in a set of Kafka client properties. Call Security.Apply afterward to add
// TLS.
func (k Kerberos) Apply(properties map[string]string) {
	addProtection(properties, false, true)
	properties["sasl.mechanism"] = "GSSAPI"
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	properties["sasl.jaas.config"] = fmt.Sprintf(`moldau required useTicketCache=%t keyTab="%s" principal="%s";`, k.Keytab == "", quote.Replace(k.Keytab), quote.Replace(k.Principal))
	properties["sasl.kerberos.service.name"] = cmp.Or(k.Service, properties["sasl.kerberos.service.name"], "kafka")
}
