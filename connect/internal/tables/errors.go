package tables

import (
	"fmt"
	"net/http"
)

// statusError is an error with an HTTP status and the type that Iceberg's clients expect.
type statusError struct {
	status  int
	kind    string
	message string
}

func (e *statusError) Error() string { return e.message }

func invalid(format string, args ...any) error {
	return &statusError{http.StatusBadRequest, "BadRequestException", fmt.Sprintf(format, args...)}
}

func forbidden(format string, args ...any) error {
	return &statusError{http.StatusForbidden, "ForbiddenException", fmt.Sprintf(format, args...)}
}

func conflict(format string, args ...any) error {
	return &statusError{http.StatusConflict, "CommitFailedException", fmt.Sprintf(format, args...)}
}

// noTable is also the error for a table that the caller may not see.
func noTable(name string) error {
	return &statusError{http.StatusNotFound, "NoSuchTableException", fmt.Sprintf("table %.200s does not exist", name)}
}

func noNamespace(name string) error {
	message := fmt.Sprintf("namespace %.200s does not exist", name)
	return &statusError{http.StatusNotFound, "NoSuchNamespaceException", message}
}
