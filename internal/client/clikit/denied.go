package clikit

import (
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/security/denial"
)

// Needs declares that the command performs an operation on resources. If a broker denies it, the error
// names the permission and the command that grants it.
func (a *App) Needs(operation acl.Operation, resource acl.ResourceType, names ...string) {
	for _, name := range names {
		a.needs = append(a.needs, denial.Permission{Operation: operation, Resource: resource, Name: name})
	}
}

// explainCodes adds the user and a remedy to the common Kafka errors in a message.
func (a *App) explainCodes(message string) string {
	return denial.ExplainCodes(message, strings.TrimPrefix(a.connector.Principal(), "User:"), a.needs)
}
