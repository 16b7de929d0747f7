package slowdisk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The operations of the FUSE protocol that a single file needs. The layouts of their arguments and
// results are in linux/fuse.h.
const (
	opForget      = 2
	opGetattr     = 3
	opOpen        = 14
	opRead        = 15
	opWrite       = 16
	opStatfs      = 17
	opRelease     = 18
	opFsync       = 20
	opFlush       = 25
	opInit        = 26
	opInterrupt   = 36
	opBatchForget = 42
)

const (
	requestBytesMax = 1 << 20
	inHeaderBytes   = 40
	outHeaderBytes  = 16
	writeInBytes    = 40
)

// device is the backing file.
type device struct {
	data  []byte
	limit bandwidth
}

// Serve answers the FUSE requests on standard input until the file is unmounted.
func Serve() error {
	data, err := allocate(sizeBytes)
	if err != nil {
		return err
	}
	d, order := device{data: data}, binary.NativeEndian
	request := make([]byte, requestBytesMax+4096)
	for {
		n, err := unix.Read(unix.Stdin, request)
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.ENODEV):
			return nil
		case err != nil:
			return fmt.Errorf("read a FUSE request: %w", err)
		}
		op := order.Uint32(request[4:])
		if op == opForget || op == opBatchForget || op == opInterrupt {
			continue // these have no response
		}
		body, errno := d.answer(op, request[inHeaderBytes:n])
		header := order.AppendUint32(nil, uint32(outHeaderBytes+len(body)))
		header = order.AppendUint32(header, -uint32(errno))
		header = append(header, request[8:16]...) // the request's ID
		// ENOENT means that the kernel no longer waits for the response.
		if _, err := unix.Writev(unix.Stdin, [][]byte{header, body}); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("write a FUSE response: %w", err)
		}
	}
}

func (d *device) answer(op uint32, in []byte) ([]byte, syscall.Errno) {
	order := binary.NativeEndian
	switch op {
	case opInit:
		const major, minor, bigWrites, maxPages = 7, 31, 1 << 5, 1 << 22
		out := make([]byte, 64)
		order.PutUint32(out[0:], major)
		order.PutUint32(out[4:], minor)
		order.PutUint32(out[12:], bigWrites|maxPages)
		order.PutUint32(out[20:], requestBytesMax)
		order.PutUint16(out[28:], requestBytesMax/4096)
		return out, 0
	case opGetattr:
		const validSeconds, inode, links = 3600, 1, 1
		out := make([]byte, 104)
		order.PutUint64(out[0:], validSeconds)
		order.PutUint64(out[16:], inode)
		order.PutUint64(out[24:], sizeBytes)
		order.PutUint32(out[76:], syscall.S_IFREG|0o600)
		order.PutUint32(out[80:], links)
		return out, 0
	case opOpen:
		const directIO = 1 // a page cache above this process would hide the limits
		out := make([]byte, 16)
		order.PutUint32(out[8:], directIO)
		return out, 0
	case opRead:
		return d.span(in), 0
	case opWrite:
		n := copy(d.span(in), in[writeInBytes:])
		sleep(d.limit.delay(time.Now(), n))
		out := make([]byte, 8)
		order.PutUint32(out, uint32(n))
		return out, 0
	case opFsync:
		sleep(SyncLatency)
		return nil, 0
	case opStatfs:
		return make([]byte, 80), 0
	case opFlush, opRelease:
		return nil, 0
	}
	return nil, syscall.ENOSYS
}

// span returns the bytes that a read or a write addresses.
func (d *device) span(in []byte) []byte {
	offset, size := binary.NativeEndian.Uint64(in[8:]), uint64(binary.NativeEndian.Uint32(in[16:]))
	return d.data[min(offset, sizeBytes):min(offset+size, sizeBytes)]
}

// sleep is more precise than time.Sleep, which can round up to a millisecond.
func sleep(d time.Duration) {
	left := unix.NsecToTimespec(d.Nanoseconds())
	for d > 0 && errors.Is(unix.Nanosleep(&left, &left), unix.EINTR) {
	}
}
