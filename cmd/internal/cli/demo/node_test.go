package demo

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
)

func TestOneTakenPortMakesTheDefaultsUnavailable(t *testing.T) {
	taken, err := net.Listen("tcp", anyPort)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	if !available([]string{anyPort}) {
		t.Error("a free port is not available")
	}
	if available([]string{anyPort, taken.Addr().String()}) {
		t.Error("a port with a listener is available")
	}
}

// The node restarts a crashed service with the same file.
func TestServiceKeepsItsAddress(t *testing.T) {
	dir := t.TempDir()
	_, err := configureServices(dir, "127.0.0.1:1", false)
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(newReadiness(dir), "ready sql=http://127.0.0.1:4321")
	text, err := os.ReadFile(propertiesFile(dir, "sql"))
	if err != nil || !strings.Contains(string(text), "listeners=http://127.0.0.1:4321") || strings.Contains(string(text), anyListener) {
		t.Errorf("the file has %q: %v", text, err)
	}
}
