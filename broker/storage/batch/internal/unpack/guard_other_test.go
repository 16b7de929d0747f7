//go:build !unix

package unpack

import "testing"

func guarded(_ testing.TB, n int) []byte { return make([]byte, n) }
