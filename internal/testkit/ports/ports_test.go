package ports

import (
	"net"
	"runtime"
	"slices"
	"testing"
)

// Callers choose all addresses of a cluster before any node listens.
func TestAddressesDiffer(t *testing.T) {
	all, err := Reserve(400)
	if err != nil {
		t.Fatal(err)
	}
	runtime.GC()
	for range 400 {
		all = append(all, Address(t))
	}
	slices.Sort(all)
	if distinct := len(slices.Compact(all)); distinct != 800 {
		t.Errorf("%d of 800 addresses are distinct", distinct)
	}
}

func TestBaseReservesEveryOffset(t *testing.T) {
	base := Base(t, 1, 101)
	for _, offset := range []int{1, 101} {
		if _, err := claim(base, offset); err == nil {
			t.Errorf("offset %d is not reserved", offset)
		}
	}
}

func TestPortWithAListenerIsNotFree(t *testing.T) {
	port, release, err := find(0)
	if err != nil {
		t.Fatal(err)
	}
	if Probe(address(port)) == nil {
		t.Error("the probe succeeds without a listener")
	}
	l, err := net.Listen("tcp", address(port))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	release()
	if err := Probe(address(port)); err != nil {
		t.Error(err)
	}
	if _, err := claim(port, 0); err == nil {
		t.Error("the listener's port was reserved")
	}
}
