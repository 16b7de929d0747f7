// Package exposure finds the ports on which a deployment listens, and describes what a caller without
// credentials gets there. A test compares the descriptions with a list, so a new port or route shows up.
//
// Use Listening for a local process, and ParseTable for the tables of a container or a pod. Then call
// Prober.Describe for each port. Probe only the ports of processes that the test has started.
package exposure

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Socket is a listening TCP socket.
type Socket struct {
	Address netip.AddrPort
	inode   string
}

// ParseTable returns the listening sockets in the text of /proc/net/tcp and /proc/net/tcp6, ordered by port.
func ParseTable(text string) (all []Socket) {
	const addressField, stateField, inodeField, listening = 1, 3, 9, "0A"
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) <= inodeField || fields[stateField] != listening {
			continue
		}
		host, port, _ := strings.Cut(fields[addressField], ":")
		raw, _ := hex.DecodeString(host) // the kernel writes valid numbers
		for word := range slices.Chunk(raw, 4) {
			slices.Reverse(word) // the words are little-endian on all supported hosts
		}
		ip, _ := netip.AddrFromSlice(raw)
		number, _ := strconv.ParseUint(port, 16, 16)
		all = append(all, Socket{netip.AddrPortFrom(ip.Unmap(), uint16(number)), fields[inodeField]})
	}
	slices.SortFunc(all, func(a, b Socket) int { return int(a.Address.Port()) - int(b.Address.Port()) })
	return all
}

// Listening returns the listening sockets of a process and its descendants. It needs Linux.
func Listening(t testing.TB, pid int) []Socket {
	t.Helper()
	ipv4, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid))
	if err != nil {
		t.Fatal(err)
	}
	ipv6, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp6", pid)) // missing on a host without IPv6
	own := openFiles(strconv.Itoa(pid))
	return slices.DeleteFunc(ParseTable(string(ipv4)+string(ipv6)), func(s Socket) bool {
		return !slices.Contains(own, "socket:["+s.inode+"]")
	})
}

// openFiles returns the targets of the file descriptors of a process and its descendants.
func openFiles(pid string) (targets []string) {
	links, _ := filepath.Glob("/proc/" + pid + "/fd/*") // the pattern is valid
	for _, link := range links {
		target, _ := os.Readlink(link) // the file may have been closed
		targets = append(targets, target)
	}
	statuses, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, status := range statuses {
		text, _ := os.ReadFile(status) // the process may have exited
		if strings.Contains(string(text), "\nPPid:\t"+pid+"\n") {
			targets = append(targets, openFiles(filepath.Base(filepath.Dir(status)))...)
		}
	}
	return targets
}
