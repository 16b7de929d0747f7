package main

import "testing"

func TestPanicVerdict(t *testing.T) {
	const (
		caller = "example.com/m/broker/replica.(*Replica).cut(0xc000, {0x1?, 0x2})\n\texample.com/m/broker/replica/cut.go:7 +0x3 (x)y\n"
		other  = "\ngoroutine 1 [select]:\nmain.main()\n\tmain.go:1\n"
	)
	for _, c := range []struct{ name, stderr, want string }{
		{"invariant", "panic: epoch 7 (old)\n\ngoroutine 5 [running]:\nexample.com/m/internal/base/invariant.Check(...)\n\tinvariant.go:17\n" + caller + other,
			"violation:no-panic replica.(*Replica).cut: epoch 7 (old)"},
		{"runtime error after other output", "a warning\npanic: nil pointer\n[signal SIGSEGV]\n\ngoroutine 5 [running]:\npanic({0x1, 0x2})\n\tpanic.go:1\nruntime.panicmem(...)\n\tpanic.go:2\n" + caller,
			"violation:no-panic replica.(*Replica).cut: nil pointer"},
		{"deadlock", "fatal error: all goroutines are asleep - deadlock!\n" + other, ""},
		{"abort", "more than 300 events, and no panic: none\n" + other, ""},
	} {
		got := ""
		if v, ok := panicVerdict(c.stderr); ok {
			got = v.String()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
