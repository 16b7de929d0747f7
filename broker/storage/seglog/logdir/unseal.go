package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seal"
)

// Keys returns the node's encryption keys, which may be nil.
func (d *Dir) Keys() *seal.Keys { return d.cfg.Keys }

// Keys returns the node's encryption keys, which may be nil.
func (p *Partition) Keys() *seal.Keys { return p.d.cfg.Keys }

// Plain implements segfile.Decrypter.
func (s *segment) Plain(h batch.Header, b []byte) (batch.Header, []byte, error) {
	return s.p.Keys().Plain(h, b, s.p.id)
}

// Unseal replaces the bytes of an extent of this partition with their decrypted form, in memory. It
// does nothing unless the cluster uses encryption. After an error, which wraps seal.ErrKey or is an
// error of Read, the extent holds the batches before the one that failed.
func (p *Partition) Unseal(e *Extent) error {
	keys := p.Keys()
	if !keys.InUse() {
		return nil
	}
	stored := keys.Borrow(int(e.Len))
	defer keys.Return(stored)
	n, err := e.File.ReadAt(stored, e.Off)
	if n < len(stored) {
		e.Unread(e.Off+int64(n), err)
		err = fmt.Errorf("%s, position %d: %w", e.File.Name(), e.Off+int64(n), cmp.Or(err, io.ErrUnexpectedEOF))
		stored = stored[:0]
	} else {
		err = nil
	}
	plain := keys.Borrow(len(stored))[:0]
	for len(stored) > 0 && err == nil {
		plain, stored, err = p.appendPlain(plain, stored, e.File.Name())
	}
	e.Replace(plain, keys.Return)
	if !e.Valid() {
		e.Len, err = 0, ErrOutOfRange
	}
	return p.wrapRead(err)
}

// appendPlain appends the plain form of the first batch in stored, which is from the named file. It
// also returns the remaining batches.
func (p *Partition) appendPlain(plain, stored []byte, file string) (longer, rest []byte, err error) {
	_, b, rest, err := batch.Next(stored)
	if err == nil {
		b, err = p.Keys().Open(plain, b, p.id)
	}
	switch {
	case err == nil:
		plain = b
	case !errors.Is(err, seal.ErrKey):
		err = fmt.Errorf("%w: %s: %w", ErrCorrupt, file, err)
	}
	return plain, rest, err
}
