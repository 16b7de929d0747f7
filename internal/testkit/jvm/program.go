package jvm

import (
	"fmt"
	"os/exec"
	"sync"
	"testing"

	"github.com/moldau/moldau/internal/testkit/peer"
)

// versionMin is the oldest Java that runs the tests. tests/peers/java/pom.xml requires the same.
const versionMin = 25

// Program returns the path of java, or skips the test if it is missing or too old.
func Program(t testing.TB) string {
	t.Helper()
	java := peer.Program(t, "java")
	if err := checkVersion(); err != nil {
		peer.Skip(t, "java", err.Error())
	}
	return java
}

var checkVersion = sync.OnceValue(func() error {
	// JVMs in separate PID namespaces can choose the same file for their counters, and then print a warning.
	out, err := exec.Command("java", "-XX:-UsePerfData", "--version").Output()
	if err != nil {
		return fmt.Errorf("run java --version: %w", err)
	}
	var product string
	var major int
	if _, err := fmt.Sscanf(string(out), "%s %d", &product, &major); err != nil {
		return fmt.Errorf("parse the version %.50q: %w", out, err)
	}
	if major < versionMin {
		return fmt.Errorf("version %d is installed, but the tests need %d or later", major, versionMin)
	}
	return nil
})
