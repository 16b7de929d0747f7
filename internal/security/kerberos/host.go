package kerberos

import (
	"context"
	"time"
)

// Host is the interface to the operating system. Package system implements it.
type Host struct {
	Now      func() time.Time
	Random   func([]byte)
	ReadFile func(name string) ([]byte, error)
	// ReadDir returns the sorted names of the files in a directory.
	ReadDir func(name string) ([]string, error)
	Getenv  func(name string) string
	// UID is the user id of the process. It selects the default credential cache.
	UID int
	// CallKDC sends a request to the KDC at host:port and returns the response.
	CallKDC func(ctx context.Context, address string, request []byte) ([]byte, error)
	// FindKDCs returns the addresses that DNS lists for the KDCs of a realm.
	FindKDCs func(ctx context.Context, realm string) ([]string, error)
}
