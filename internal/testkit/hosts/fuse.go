package hosts

import (
	"encoding/binary"
	"errors"
	"io"
	"syscall"
)

// This file serves a device as a FUSE file system whose root is a regular file. The constants and the offsets of the
// fields are those of version 7.31 of the protocol in <linux/fuse.h>.

const (
	fuseForget      = 2
	fuseGetattr     = 3
	fuseOpen        = 14
	fuseRead        = 15
	fuseWrite       = 16
	fuseStatfs      = 17
	fuseRelease     = 18
	fuseFsync       = 20
	fuseInit        = 26
	fuseInterrupt   = 36
	fuseBatchForget = 42

	fuseBigWrites = 1 << 5
	fuseMaxPages  = 1 << 22
	fuseDirectIO  = 1

	requestHeaderBytes  = 40
	responseHeaderBytes = 16
	writeHeaderBytes    = 40
	transferBytesMax    = 1 << 20
)

// serveFUSE handles one request at a time until the file is unmounted.
func serveFUSE(connection io.ReadWriter, d *device) error {
	order := binary.NativeEndian
	request := make([]byte, transferBytesMax+pageBytes)
	buffer := make([]byte, transferBytesMax+pageBytes)
	for {
		size, err := connection.Read(request)
		if errors.Is(err, syscall.ENODEV) {
			return nil
		}
		if err != nil {
			return err
		}
		opcode := order.Uint32(request[4:])
		if opcode == fuseForget || opcode == fuseInterrupt || opcode == fuseBatchForget {
			continue // these have no response
		}
		response, errno := handleFUSE(d, opcode, request[requestHeaderBytes:size], buffer[:responseHeaderBytes])
		order.PutUint32(response, uint32(len(response)))
		order.PutUint32(response[4:], -uint32(errno))
		copy(response[8:], request[8:16]) // the request's ID
		_, err = connection.Write(response)
		if err != nil && !errors.Is(err, syscall.ENOENT) { // the kernel has abandoned the request
			return err
		}
	}
}

// handleFUSE appends the body of the response to out.
func handleFUSE(d *device, opcode uint32, in, out []byte) ([]byte, syscall.Errno) {
	order := binary.NativeEndian
	var body [104]byte
	switch opcode {
	case fuseInit:
		order.PutUint32(body[0:], 7)                           // major
		order.PutUint32(body[4:], 31)                          // minor
		order.PutUint32(body[12:], fuseBigWrites|fuseMaxPages) // flags
		order.PutUint32(body[20:], transferBytesMax)           // max_write
		order.PutUint16(body[28:], transferBytesMax/pageBytes) // max_pages
		return append(out, body[:64]...), 0
	case fuseGetattr:
		order.PutUint64(body[0:], 3600)                   // attr_valid
		order.PutUint64(body[16:], 1)                     // ino
		order.PutUint64(body[24:], diskBytes)             // size
		order.PutUint32(body[76:], syscall.S_IFREG|0o600) // mode
		order.PutUint32(body[80:], 1)                     // nlink
		return append(out, body[:]...), 0
	case fuseOpen:
		d.update(func() { d.openFiles++ })
		order.PutUint32(body[8:], fuseDirectIO) // open_flags; a page cache would survive the power loss
		return append(out, body[:16]...), 0
	case fuseRelease:
		d.update(func() { d.openFiles-- })
		return out, 0
	case fuseRead:
		return d.read(out, int(order.Uint64(in[8:])), int(order.Uint32(in[16:]))), 0 // offset and size
	case fuseWrite:
		offset := int(order.Uint64(in[8:]))
		data := in[writeHeaderBytes:]
		if offset+len(data) > diskBytes {
			return out, syscall.ENOSPC
		}
		d.write(offset, data)
		order.PutUint32(body[0:], uint32(len(data))) // size
		return append(out, body[:8]...), 0
	case fuseFsync:
		d.flush()
		return out, 0
	case fuseStatfs:
		return append(out, body[:80]...), 0
	}
	return out, syscall.ENOSYS
}
