package kerberos

import (
	"errors"
	"fmt"
	"strings"
)

// Login holds the options of a JAAS Krb5LoginModule entry.
type Login struct {
	Principal string
	// Keytab is the path of the keytab. It is empty if the login uses only the credential cache.
	Keytab string
	// UseCache is set if the login may use the credential cache. Cache is its path, or empty for
	// the default.
	UseCache bool
	Cache    string
	// Service is the first component of the brokers' principals.
	Service string
}

// ParseLogin interprets the options of a JAAS entry. service is the value of
// sasl.kerberos.service.name. Options that only tune Java's login module, such as storeKey, have no
// effect.
func ParseLogin(options map[string]string, service string) (Login, error) {
	is := func(name, value string) bool { return strings.EqualFold(strings.TrimSpace(options[name]), value) }
	l := Login{Principal: options["principal"], UseCache: is("useTicketCache", "true"), Cache: options["ticketCache"], Service: strings.TrimSpace(service)}
	if !is("useKeyTab", "false") {
		l.Keytab = strings.TrimPrefix(strings.TrimPrefix(options["keyTab"], "FILE:"), "file:")
	}
	if own := options["serviceName"]; l.Service == "" {
		l.Service = own
	} else if own != "" && own != l.Service {
		return l, fmt.Errorf("serviceName in sasl.jaas.config is %q, but sasl.kerberos.service.name is %q", own, l.Service)
	}
	switch {
	case l.Keytab == "" && !l.UseCache:
		return l, errors.New(`GSSAPI requires a keytab or a ticket cache: set useKeyTab=true keyTab="…" principal="…", or useTicketCache=true, in sasl.jaas.config`)
	case l.Keytab != "" && l.Principal == "":
		return l, errors.New(`sasl.jaas.config has a keyTab but no principal`)
	}
	return l, nil
}
