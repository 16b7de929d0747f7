package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"
)

const (
	first, count = 12000, 20000
	attemptsMax  = 100
	// reservedFor is longer than any benchmark runs.
	reservedFor  = 30 * 24 * time.Hour
	probeTimeout = time.Second
)

// Address reserves a port until the test ends, and returns it as 127.0.0.1:PORT.
func Address(t testing.TB) string {
	t.Helper()
	return address(Number(t))
}

// Number is like Address, but returns only the port.
func Number(t testing.TB) int {
	t.Helper()
	return Base(t, 0)
}

// Base reserves the port base+offset for each offset until the test ends.
func Base(t testing.TB, offsets ...int) (base int) {
	t.Helper()
	base, release, err := find(offsets...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return base
}

// Reserve returns n addresses for a caller that is not a test. They stay reserved until the process exits.
func Reserve(n int) ([]string, error) {
	var all []string
	for range n {
		port, release, err := find(0)
		if err != nil {
			return nil, err
		}
		time.AfterFunc(reservedFor, release) // the garbage collector would close an unreferenced socket
		all = append(all, address(port))
	}
	return all, nil
}

// Probe returns nil if a server accepts connections at the address.
func Probe(address string) error {
	conn, err := net.DialTimeout("tcp", address, probeTimeout)
	if err != nil {
		return err
	}
	return conn.Close()
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func find(offsets ...int) (base int, release func(), err error) {
	for range attemptsMax {
		base = first + rand.IntN(count-slices.Max(offsets))
		release, err = claim(base, offsets...)
		if err == nil {
			return base, release, nil
		}
	}
	return 0, nil, fmt.Errorf("find a free port: %w", err)
}

// claim reserves all of the ports or none.
func claim(base int, offsets ...int) (func(), error) {
	var sockets []net.PacketConn
	release := func() {
		for _, socket := range sockets {
			_ = socket.Close() // nothing was written
		}
	}
	for _, offset := range offsets {
		socket, err := net.ListenPacket("udp", address(base+offset))
		if err == nil {
			sockets = append(sockets, socket)
			err = checkUnused(base + offset)
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

func checkUnused(port int) error {
	l, err := net.Listen("tcp", address(port))
	if err != nil {
		return err
	}
	return l.Close()
}
