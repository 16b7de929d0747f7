package store

import (
	"fmt"
	"math"
	"net/http"
)

// Error is a Schema Registry API error. Codes and messages match Confluent Schema Registry, because
// clients compare them.
type Error struct {
	Code    int // the first three digits are the HTTP status
	Message string
}

func (e *Error) Error() string { return e.Message }

// Status returns the HTTP status code.
func (e *Error) Status() int {
	if e.Code < 1000 {
		return e.Code
	}
	return e.Code / 100
}

func newError(code int, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// The constructors below are in the order of their error codes.
func noSubject(subject string) *Error { return newError(40401, "Subject '%s' not found.", subject) }
func errSchemaNotFound() *Error       { return newError(40403, "Schema not found") }
func softDeleted(subject string) *Error {
	return newError(40404, "Subject '%s' was soft deleted.Set permanent=true to delete permanently", subject)
}
func notSoftDeleted(subject string) *Error {
	return newError(40405, "Subject '%s' was not deleted first before being permanently deleted", subject)
}
func versionSoftDeleted(subject string, version int32) *Error {
	return newError(40406, "Subject '%s' Version %d was soft deleted.Set permanent=true to delete permanently", subject, version)
}
func versionNotSoftDeleted(subject string, version int32) *Error {
	return newError(40407, "Subject '%s' Version %d was not deleted first before being permanently deleted", subject, version)
}
func incompatible(subject string, messages string) *Error {
	return newError(40901, "Schema being registered is incompatible with an earlier schema for subject \"%s\", details: %s", subject, messages)
}
func invalidSchema(format string, args ...any) *Error { return newError(42201, format, args...) }
func notPermitted(format string, args ...any) *Error  { return newError(42205, format, args...) }
func referenced(subject string, version int32) *Error {
	return newError(42206, "One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=%s,version=%d}.", subject, version)
}

// noIDLeft returns the error for exhausted IDs. The message starts like that of Confluent Schema
// Registry, which also assigns IDs above the highest in use. Lower IDs may have been assigned to
// schemas that were later deleted.
func noIDLeft(context string) *Error {
	return newError(50001, "Error while registering the schema due to generating an ID that is already in use: "+
		"the highest possible ID of context %s, %d, was imported. Register the schema in another context, or in mode IMPORT with an unused ID.", context, math.MaxInt32)
}

func noVersionLeft(subject string) *Error {
	return invalidSchema("Subject '%s' has reached the highest possible version, %d. Delete that version permanently, or register the schema under another subject.", subject, math.MaxInt32)
}

// NoVersion returns the error for a version that does not exist.
func NoVersion(version int32) *Error { return newError(40402, "Version %d not found.", version) }

// NotFound returns the error for a failed version lookup, in which either the subject or the
// version does not exist.
func (s *Store) NotFound(subject string, version int32, deleted bool) *Error {
	if !s.HasSubject(subject, deleted) {
		return noSubject(subject)
	}
	return NoVersion(version)
}

// SchemaNotFound returns the error for a schema that was not found under a subject.
func (s *Store) SchemaNotFound(subject string, deleted bool) *Error {
	if !s.HasSubject(subject, deleted) {
		return noSubject(subject)
	}
	return errSchemaNotFound()
}

// NoID returns the error for an unknown ID or GUID.
func NoID(id any) *Error { return newError(40403, "Schema %v not found", id) }

// InvalidVersion returns the error for an invalid version.
func InvalidVersion(text string) *Error {
	return newError(42202, "The specified version '%s' is not a valid version id. Allowed values are between [1, 2^31-1] and the string \"latest\"", text)
}

// InvalidSubject returns the error for an invalid subject name.
func InvalidSubject(subject string) *Error {
	return newError(42208, "The specified subject '%s' is not a valid.", subject)
}

// BadRequest returns the error for a malformed request.
func BadRequest(format string, args ...any) *Error {
	return newError(http.StatusBadRequest, format, args...)
}
