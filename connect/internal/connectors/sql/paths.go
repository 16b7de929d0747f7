package sql

import (
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
)

// paths returns the files that connection.url names.
func paths(c *sdk.Config) (all []sdk.Path) {
	const key = "connection.url"
	scheme, rest := splitURL(c)
	if scheme == "sqlite" {
		if file := strings.TrimPrefix(rest, "//"); file != ":memory:" {
			return []sdk.Path{{Key: key, Name: file}}
		}
		return nil
	}
	a, err := parseAddress(scheme, rest)
	if err != nil { // open reports it
		return nil
	}
	for _, name := range []string{"sslrootcert", "sslcert", "sslkey", "serverSslCert"} {
		value := a.parameters[name]
		isSystemPool := name == "sslrootcert" && value == "system"
		isInline := name == "serverSslCert" && strings.HasPrefix(value, "-----BEGIN")
		if !isSystemPool && !isInline {
			all = append(all, sdk.Path{Key: key, Name: value})
		}
	}
	return all
}

// splitURL returns the database type of connection.url, and the text after it.
func splitURL(c *sdk.Config) (scheme, rest string) {
	scheme, rest, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(c.Text("connection.url")), "jdbc:"), ":")
	return scheme, rest
}

// opensFiles matches the statements with which SQLite reads or writes another file. A query can hold
// several statements, and comments can precede each.
var opensFiles = regexp.MustCompile(`(?is)(^|;)(\W|--[^\n]*|/\*.*?\*/)*(attach|vacuum)\b`)
