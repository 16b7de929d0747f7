package java

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/java/duration"
)

// Class names of the exceptions that appear in the tools' output.
const (
	IllegalArgument = "java.lang.IllegalArgumentException"
	IllegalState    = "java.lang.IllegalStateException"
	execution       = "java.util.concurrent.ExecutionException"
)

// Exception is an error with a Java class name.
type Exception struct {
	Name, Message string
	cause         error
}

func (e *Exception) Error() string { return e.Message }
func (e *Exception) Unwrap() error { return e.cause }

// Class returns the class name.
func (e *Exception) Class() string { return e.Name }

// Errorf returns an *Exception of the given class.
func Errorf(class, format string, args ...any) error {
	return &Exception{Name: class, Message: fmt.Sprintf(format, args...)}
}

// Describe returns the message of err, preceded by its class name if it has one.
func Describe(err error) string {
	if e, ok := err.(interface{ Class() string }); ok {
		return e.Class() + ": " + err.Error()
	}
	return err.Error()
}

// Future returns the error with which a Java future fails if its task fails with err. Its message
// includes the class name of err. Future returns nil if err is nil.
func Future(err error) error {
	if err == nil {
		return nil
	}
	return &Exception{execution, Describe(err), err}
}

// Join formats the items and joins them with a separator.
func Join[T any](items []T, separator string) string {
	parts := make([]string, len(items))
	for i, item := range items {
		parts[i] = fmt.Sprint(item)
	}
	return strings.Join(parts, separator)
}

// List formats items as a Java collection: "[a, b]".
func List[T any](items []T) string { return "[" + Join(items, ", ") + "]" }

// Nullable returns *s, or "null" if s is nil.
func Nullable(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}

// Split is like strings.Split, but drops empty parts at the end, as Java's String.split does.
func Split(s, separator string) []string {
	parts := strings.Split(s, separator)
	for s != "" && len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}

// ParseInts parses a list of 32-bit integers. It ignores spaces around each integer.
func ParseInts(list, separator string) (ints []int32, err error) {
	for _, part := range Split(list, separator) {
		n, err := strconv.ParseInt(strings.TrimSpace(part), 10, 32)
		if err != nil {
			return nil, fmt.Errorf("invalid value %q in %q: must be an integer", part, list)
		}
		ints = append(ints, int32(n))
	}
	return ints, nil
}

// UUID formats an ID as Kafka's Uuid does.
func UUID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// ParseUUID parses the result of UUID.
func ParseUUID(text string) ([16]byte, error) {
	b, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil || len(b) != 16 {
		return [16]byte{}, fmt.Errorf("invalid ID %q: must be 16 bytes in URL-safe base64", text)
	}
	return [16]byte(b), nil
}

// ParseDateTime parses YYYY-MM-DDThh:mm:ss.sss with an optional zone offset. The default zone is UTC.
func ParseDateTime(text string) (time.Time, error) {
	for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
		if t, err := time.Parse("2006-01-02T15:04:05"+zone, text); err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("invalid time %q: must be YYYY-MM-DDThh:mm:ss.sss, with an optional zone such as +01:00", text)
}

// ParseDuration parses an ISO 8601 duration with days, hours, minutes and seconds, such as P1DT2H.
func ParseDuration(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if err != nil {
		return 0, fmt.Errorf("invalid duration %q: %w", text, err)
	}
	return d, nil
}
