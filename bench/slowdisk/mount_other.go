//go:build !linux

package slowdisk

import "errors"

// Open is supported only on Linux.
func Open(string) (*Disk, error) { return nil, errors.ErrUnsupported }

// Close does nothing.
func (*Disk) Close() error { return nil }

// Probe is supported only on Linux.
func (*Disk) Probe() (string, error) { return "", errors.ErrUnsupported }

// Serve is supported only on Linux.
func Serve() error { return errors.ErrUnsupported }
