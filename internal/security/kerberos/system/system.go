// Package system connects package kerberos to the real clock, files and network.
package system

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/security/kerberos"
)

const (
	// kdcTimeout limits one request to a KDC, or one DNS query.
	kdcTimeout = 3 * time.Second
	// responseBytesMax is the maximum size of a KDC's response.
	responseBytesMax = 1 << 20
)

// Host returns the host on which the process runs.
func Host() kerberos.Host {
	return kerberos.Host{
		Now: time.Now, Random: func(b []byte) { _, _ = rand.Read(b) }, // it never fails
		ReadFile: os.ReadFile, ReadDir: readDir, Getenv: os.Getenv, UID: os.Getuid(), CallKDC: callKDC, FindKDCs: findKDCs,
	}
}

func readDir(name string) (names []string, err error) {
	entries, err := os.ReadDir(name)
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// callKDC uses TCP, which every KDC must support (RFC 4120, section 7.2.2).
func callKDC(ctx context.Context, address string, request []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })() // it fails only on a closed connection
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	if size > responseBytesMax {
		return nil, fmt.Errorf("%s is not a KDC: its response has %d bytes", address, size)
	}
	response := make([]byte, size)
	_, err = io.ReadFull(conn, response)
	return response, err
}

func findKDCs(ctx context.Context, realm string) (addresses []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, kdcTimeout)
	defer cancel()
	_, records, err := net.DefaultResolver.LookupSRV(ctx, "kerberos", "tcp", realm+".")
	for _, r := range records {
		addresses = append(addresses, net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port))))
	}
	return addresses, err
}
