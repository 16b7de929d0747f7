// Command selftest is a guest that tests the engines. It contains planted bugs that occur only with
// certain goroutine orders, and every way in which a guest can fail. Its tests check that the
// engines find the bugs, repeat a seed byte for byte, and enforce the limits.
//
// SIM_SCENARIO selects what to run, and SIM_SEED determines the order. The guest prints "found" if
// the bug occurred.
package main

import (
	"fmt"
	"os"
	"strings"
)

func main() {
	name := strings.TrimSpace(os.Getenv("SIM_SCENARIO"))
	if bug, ok := bugs[name]; ok {
		if bug() {
			fmt.Println("found")
		} else {
			fmt.Println("not found")
		}
		return
	}
	if other, ok := others[name]; ok {
		other()
		return
	}
	fmt.Fprintf(os.Stderr, "unknown scenario %q\n", name)
	os.Exit(1)
}
