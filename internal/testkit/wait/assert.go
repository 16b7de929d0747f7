package wait

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// For calls check until it returns nil. After the timeout, it fails the test with the last error.
func For(t testing.TB, timeout time.Duration, check func() error) {
	t.Helper()
	// The test's context has already ended when a cleanup function waits.
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := Until(ctx, check); err != nil {
		t.Fatal(err)
	}
}

// True waits until done returns true. what describes the condition.
func True(t testing.TB, timeout time.Duration, what string, done func() bool) {
	t.Helper()
	For(t, timeout, func() error { return Expect(done(), "still waiting for: %s", what) })
}

// Equal waits until get returns want.
func Equal[T comparable](t testing.TB, timeout time.Duration, want T, get func() T) {
	t.Helper()
	For(t, timeout, func() error {
		got := get()
		return Expect(got == want, "got\n%v\nwant\n%v", got, want)
	})
}

// Contains waits until the result of get contains want.
func Contains(t testing.TB, timeout time.Duration, want string, get func() string) {
	t.Helper()
	For(t, timeout, func() error {
		got := get()
		return Expect(strings.Contains(got, want), "want %q in:\n%s", want, got)
	})
}

// Expect returns the result of a check: nil if ok is true, and otherwise the formatted error.
func Expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
