package truth

import (
	"errors"

	"github.com/moldau/moldau/sim/internal/records"
)

// sealedCodec is the codec of an encrypted batch.
const sealedCodec = 7

// errSealed is the error of an encrypted batch that cannot be read.
var errSealed = errors.New("no key ring in the metadata decrypts the batch")

// decode returns the batch h with its records. raw holds the bytes of h, which may be encrypted.
func (p *partition) decode(h *records.Batch, raw []byte) (_ *records.Batch, err error) {
	if h.Codec == sealedCodec {
		plain := p.ledger.cfg.Decrypt(raw, p.Partition)
		if plain == nil {
			return nil, errSealed
		}
		p.ledger.checks["decrypted"]++
		if h, _, err = records.Next(plain); err != nil {
			return nil, err
		}
	}
	return h, p.ledger.reader.Read(h)
}
