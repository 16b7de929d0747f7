package demo

import (
	"net"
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
